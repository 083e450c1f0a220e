# Comparisons with Redis and etcd, and programs that were written for them.

stage_redis() { compare_with_redis 101 1 20; }

stage_more_redis() { compare_with_redis 102 2 100; }

# compare_with_redis FROM SEEDS SEEDS_FOR_FIELDS: every kind of comparison.
compare_with_redis() {
  local seeds=(--from "$1" --seeds "$2") type
  need_redis
  long redis "${seeds[@]}" --together 8
  long redis "${seeds[@]}" --scripts
  long redis "${seeds[@]}" --limits
  for type in hashes lists sets sorted-sets streams derived; do
    long redis "${seeds[@]}" --type "$type"
  done
  need_redis_8
  long redis --fields --from "$1" --seeds "$3"
}

# The tests have the first five seeds.
stage_etcd() {
  need_etcd
  long etcd --from 6 --seeds 40
}

# Thousands of requests made up from /openapi.json, and each answer held against it.
stage_openapi() {
  from_pypi schemathesis 4.32.5
  start_cluster node 1 26000
  schemathesis --config-file test/real/support/openapi/schemathesis.toml \
    run http://127.0.0.1:26001/openapi.json --phases coverage,fuzzing
  stop_cluster
}

# No registry has RedisShake, which the way back needs.
stage_moving() { long moving --keys 20000 --one-way; }

# The other stages need neither .NET nor NuGet, and so this one leaves out StackExchange.Redis.
stage_libraries_failover() {
  need_libraries
  from_debian php:php-cli
  php --ri redis >/dev/null || from_debian phpredis:php-redis
  long libraries-failover --faults kill,restart --without stackexchange --any-speed
  long celery-failover --faults cut
}

stage_clientv3() {
  has go || skip "there is no Go"
  long clientv3 --kills 5
}

stage_kubernetes() {
  from_conda kube-apiserver kubernetes-server
  long kubernetes
}

stage_patroni() {
  from_debian patroni:patroni pg_ctlcluster:postgresql
  long patroni
}
