# Counts with Debian's redis-rb while primaries change and slots move. See test/clients/counters.sh.
require 'redis'

$stdout.sync = true
mode, list, prefix = ARGV
addrs = list.split(',').map { |addr| addr.split(':').then { |host, port| { host: host, port: port.to_i } } }
client = case mode
         when 'plain' then Redis.new(**addrs[0], db: 1)
         when 'sentinel' then Redis.new(host: 'kevy', sentinels: addrs, db: 1)
         when 'cluster' then Redis.new(cluster: addrs)
         end

incr = ->(key) { client.incr(key) }
batch = ->(kind) { ->(key) { client.public_send(kind) { |b| b.get(key) && b.incr(key) }[1] } }
counters = [incr, incr, batch[:pipelined], batch[:multi]].map { |way| { way: way, last: 0, at: Time.now } }

# Increments one key in each way for ever, and reports what an application would notice.
loop do
  counters.each_with_index do |c, i|
    key = "#{prefix}#{i}"
    n = c[:way][key]
    puts "lost #{key} #{c[:last]} #{n}" if n <= c[:last]
    puts "twice #{key} #{c[:last]} #{n}" if n > c[:last] + 1
    pause = ((Time.now - c[:at]) * 1000).round
    puts "pause #{pause}" if pause >= 10
    c.update(last: n, at: Time.now)
  rescue Redis::BaseError => e
    puts "error #{e.message}"
    sleep 0.01
  end
  sleep 0.002
end
