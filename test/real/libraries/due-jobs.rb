# Schedules jobs of Sidekiq for one moment, and prints how many its scheduler has moved to the queue.
require "sidekiq"
require "sidekiq/api"
require "sidekiq/scheduled"

Redis.silence_deprecations = true
port, count = ARGV.first(2).map(&:to_i)
Sidekiq.configure_client { |config| config.redis = { url: "redis://127.0.0.1:#{port}/0" } }

arguments = Array.new(count) { |number| [number] }
Sidekiq::Client.push_bulk("class" => "Mail", "args" => arguments, "at" => Time.now.to_f + 1)
sleep 2
Sidekiq::Scheduled::Enq.new.enqueue_jobs
puts Sidekiq::Queue.new.size
