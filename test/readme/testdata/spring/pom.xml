<?xml version="1.0" encoding="UTF-8"?>
<!-- The libraries of the manual's Spring program. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.springframework.boot</groupId>
    <artifactId>spring-boot-starter-parent</artifactId>
    <version>3.5.16</version>
    <relativePath/>
  </parent>
  <groupId>com.github.wheelmq</groupId>
  <artifactId>manual-spring</artifactId>
  <version>1</version>
  <properties>
    <!-- Overridden by the tests, which build into the user's cache directory. -->
    <buildDirectory>${project.basedir}/target</buildDirectory>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.rocketmq</groupId>
      <artifactId>rocketmq-spring-boot-starter</artifactId>
      <version>2.3.5</version>
      <exclusions>
        <exclusion>
          <!-- Not used by this client; its version range would ask the network for snapshots every day. -->
          <groupId>io.grpc</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>
  <build>
    <directory>${buildDirectory}</directory>
  </build>
</project>
