# The set-up for Ruby of `npm run long -- libraries-failover` (runs/libraries-failover/setups.ts).
# The client sends one command at a time.
require "redis"

$stdout.sync = true
name, *ports = ARGV
sentinels = ports.map { |port| { host: "127.0.0.1", port: port.to_i } }
redis = Redis.new(url: "redis://mymaster", sentinels: sentinels, role: :master, id: name)

(0..).each do |call|
  begin
    redis.incr("#{name}:#{call}")
    puts "#{name} #{call} ok"
  rescue Redis::BaseError => error
    puts "#{name} #{call} error #{error.inspect}"
  end
  sleep 0.2
end
