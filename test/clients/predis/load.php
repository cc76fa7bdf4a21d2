<?php
// Counts with Debian's Predis while primaries change and slots move. See test/clients/counters.sh.
error_reporting(E_ALL & ~E_DEPRECATED); // Predis 1.1 is older than PHP 8
require 'Predis/Autoloader.php';
Predis\Autoloader::register();
require __DIR__ . '/../count.php';

$uris = array_map(fn ($addr) => "tcp://$addr", $addrs);
$incr = fn ($client, $key) => $client->incr($key);
run($prefix, fn () => match ($mode) {
    'plain' => new Predis\Client("$uris[0]?database=1"),
    'sentinel' => new Predis\Client($uris, ['replication' => 'sentinel', 'service' => 'kevy', 'parameters' => ['database' => 1]]),
    'cluster' => new Predis\Client($uris, ['cluster' => 'redis']),
}, [
    $incr,
    $incr,
    // If its connection closes during a pipeline, Predis in Sentinel mode waits for the replies on a new connection.
    $mode === 'sentinel' ? $incr : fn ($client, $key) => $client->pipeline()->get($key)->incr($key)->execute()[1],
    // Predis has transactions only on a single connection.
    $mode === 'plain' ? fn ($client, $key) => $client->transaction()->get($key)->incr($key)->execute()[1] : $incr,
]);
