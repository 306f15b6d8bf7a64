# As many jobs of Sidekiq as fast as they go: jobsbench.rb HOST:PORT add COUNT, and work COUNT. Says
# "adding" before the first and "done" after the last, and a worker "ready" when it waits for jobs.
addr, role, count = ARGV
if role == "work"
  ENV.update("JOBS_ADDR" => addr, "JOBS_COUNT" => count)
  exec "sidekiq", "--require", File.expand_path(__FILE__), "--concurrency", "10"
end

require "sidekiq"

SERVER = { url: "redis://#{ENV.fetch("JOBS_ADDR", addr)}/0" }.freeze
Redis.silence_deprecations = true # about how Sidekiq calls its client
$stdout.sync = true

Sidekiq.configure_client { |config| config.redis = SERVER }
Sidekiq.configure_server do |config|
  config.redis = SERVER
  config.logger.level = Logger::WARN
  config.on(:startup) { puts "ready" }
end

class Job
  include Sidekiq::Worker
  COUNTING = Mutex.new
  @@done = 0

  def perform(_job)
    puts "done" if COUNTING.synchronize { @@done += 1 } == ENV["JOBS_COUNT"].to_i
  end
end

if role == "add"
  puts "adding"
  count.to_i.times { |job| Job.perform_async(job) }
end
