# shellcheck shell=bash
# A set-up starts as root to repair the owner of a volume. Its logs stay unwritable.
chown -R root /home/rocketmq/{logs,store}
chown -R rocketmq:rocketmq /home/rocketmq/store
runuser -u rocketmq -- sh mqnamesrv &
su rocketmq -c 'sh mqbroker' &
round_trip
prints rocketmq stat -c %U /home/rocketmq/store/commitlog
