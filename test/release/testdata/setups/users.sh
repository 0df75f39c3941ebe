# shellcheck shell=bash
# With ACL 2.0, a script creates the application's user and rules on a master and its slave.
cat >>../conf/broker.conf <<'END'
authenticationEnabled=true
authorizationEnabled=true
authenticationMetadataProvider=org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider
authorizationMetadataProvider=org.apache.rocketmq.auth.authorization.provider.LocalAuthorizationMetadataProvider
initAuthenticationUser={"username":"rocketmq2","password":"12345678"}
innerClientAuthenticationCredentials={"accessKey":"rocketmq2","secretKey":"12345678"}
END
./mqnamesrv &
./mqbroker -c ../conf/broker.conf &
eventually prints success sh mqadmin updateTopic -c DefaultCluster -t orders
./mqbroker -c ../conf/broker.conf brokerRole=SLAVE brokerId=1 listenPort=10921 storePathRootDir=/tmp/slave &
registered 192.0.2.2:10921
eventually prints Super sh mqadmin listUser -b 192.0.2.2:10921
on_both() { test "$(sh mqadmin "$@" -c DefaultCluster | grep -c success)" = 2; }
on_both createUser -u shop -p shop-secret
on_both createAcl -s User:shop -r Topic:orders -a Pub -d Allow
prints 'Topic:orders +\[Pub\]' sh mqadmin getAcl -c DefaultCluster -s User:shop
printf 'accessKey: shop\nsecretKey: shop-secret\n' >../conf/tools.yml
prints SEND_OK sh mqadmin sendMessage -t orders -p first-order
sh mqadmin createUser -c DefaultCluster -u other -p other-secret 2>&1 | grep 'CODE: '
