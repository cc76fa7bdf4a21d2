<?php
// Counts with phpredis while primaries change and slots move. See test/clients/counters.sh.
require __DIR__ . '/../count.php';

function plain(string $host, string $port): Redis {
    $client = new Redis();
    $client->connect($host, (int) $port);
    $client->select(1);
    return $client;
}

// phpredis leaves it to the application to ask the Sentinels.
function primary(array $sentinels): array {
    foreach ($sentinels as $addr) {
        [$host, $port] = explode(':', $addr);
        try {
            if ($found = (new RedisSentinel($host, (int) $port))->getMasterAddrByName('kevy')) return $found;
        } catch (RedisException) {
            continue;
        }
    }
    throw new RedisException('no Sentinel answers');
}

$incr = fn ($client, $key) => $client->incr($key);
run($prefix, fn () => match ($mode) {
    'plain' => plain(...explode(':', $addrs[0])),
    'sentinel' => plain(...primary($addrs)),
    'cluster' => new RedisCluster(null, $addrs),
}, [
    $incr,
    $incr,
    // RedisCluster has no pipelines.
    $mode === 'cluster' ? $incr : fn ($client, $key) => $client->pipeline()->get($key)->incr($key)->exec()[1] ?? null,
    fn ($client, $key) => $client->multi()->get($key)->incr($key)->exec()[1] ?? null,
]);
