<?php
// What the programs load.php share. test/clients/counters.sh describes their arguments and their output.
[, $mode, $list, $prefix] = $argv;
$addrs = explode(',', $list);

// run increments one key in each way for ever, and reports what an application would notice. After an error it makes a
// new client, as the next request of a PHP application does.
function run(string $prefix, callable $connect, array $ways): never {
    $last = array_fill(0, count($ways), 0);
    $at = array_fill(0, count($ways), microtime(true));
    for ($client = null; ; usleep(2000)) {
        foreach ($ways as $i => $incr) {
            try {
                $n = $incr($client ??= $connect(), $prefix . $i);
                if (!is_int($n)) throw new UnexpectedValueException('the reply is ' . json_encode($n));
            } catch (Exception $e) {
                echo 'error ', $e->getMessage(), "\n";
                $client = null;
                usleep(10000);
                continue;
            }
            if ($n <= $last[$i]) echo "lost $prefix$i $last[$i] $n\n";
            elseif ($n > $last[$i] + 1) echo "twice $prefix$i $last[$i] $n\n";
            $pause = round((microtime(true) - $at[$i]) * 1000);
            if ($pause >= 10) echo "pause $pause\n";
            [$last[$i], $at[$i]] = [$n, microtime(true)];
        }
    }
}
