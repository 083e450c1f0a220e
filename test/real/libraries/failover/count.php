<?php
// The set-up for PHP of `npm run long -- libraries-failover` (runs/libraries-failover/setups.ts).
// phpredis leaves the failover to its user: after an exception, this program asks the Sentinels again.
const TIMEOUT = 2.5;

function sentinelAt(int $port): RedisSentinel
{
    if (version_compare(phpversion("redis"), "6", "<")) {
        return new RedisSentinel("127.0.0.1", $port, TIMEOUT, null, 0, TIMEOUT);
    }
    $timeouts = ["connectTimeout" => TIMEOUT, "readTimeout" => TIMEOUT];
    return new RedisSentinel(["host" => "127.0.0.1", "port" => $port] + $timeouts);
}

function connect(string $name, array $ports): Redis
{
    $failure = null;
    foreach ($ports as $port) {
        try {
            $master = sentinelAt((int) $port)->getMasterAddrByName("mymaster");
        } catch (RedisException $failure) {
            continue;
        }
        if ($master === false) continue;
        $redis = new Redis();
        $redis->connect($master[0], (int) $master[1], TIMEOUT, null, 0, TIMEOUT);
        $redis->client("setname", $name);
        return $redis;
    }
    throw new RedisException("no Sentinel names a master", 0, $failure);
}

$name = $argv[1];
$redis = null;
for ($call = 0; ; $call++, usleep(200_000)) {
    try {
        $redis ??= connect($name, array_slice($argv, 2));
        $outcome = $redis->incr("$name:$call") === false ? "error {$redis->getLastError()}" : "ok";
    } catch (RedisException $error) {
        $redis = null;
        $outcome = "error {$error->getMessage()}";
    }
    echo "$name $call $outcome\n";
}
