<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.wheelmq</groupId>
    <artifactId>wheelmq-java</artifactId>
    <version>${revision}</version>
  </parent>
  <!-- tools/release/maven.sh builds the jars. -->
  <artifactId>wheelmq-binary</artifactId>
  <packaging>pom</packaging>
  <name>WheelMQ server binaries</name>
  <description>The WheelMQ server for wheelmq-junit5, with one classifier per platform.</description>
</project>
