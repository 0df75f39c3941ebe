# shellcheck shell=bash
# Variables enforce TLS, and plain_acl.yml has the user of the image's tools.yml.
printf 'accounts:\n- accessKey: rocketmq2\n  secretKey: 12345678\n  admin: true\n' >~/rocketmq-4.9.4/conf/plain_acl.yml
export JAVA_OPT='-Dtls.server.mode=enforcing -Dtls.enable=true'
./mqnamesrv &
./mqbroker aclEnable=true &
eventually prints success sh mqadmin updateTopic -c DefaultCluster -t orders
: >../conf/tools.yml
sh mqadmin updateTopic -c DefaultCluster -t orders 2>&1 | grep 'CODE: '
