# A job queue as Sidekiq's documentation says: jobs.rb HOST:PORT QUEUE add COUNT PAUSE_MS, and work [CRASH_AFTER]. Of twenty jobs two
# fail at first, and one is due a second later. A worker does one job at a time. With CRASH_AFTER it is told to stop when it has begun as many,
# with the last of them in hand: what a worker has that is killed, Sidekiq's free edition loses.
addr, queue, role, *numbers = ARGV
if role == "work"
  ENV.update("JOBS_ADDR" => addr, "JOBS_CRASH_AFTER" => numbers[0])
  exec "sidekiq", "--require", File.expand_path(__FILE__), "--queue", queue, "--concurrency", "1", "--timeout", "1"
end

require "sidekiq"

# Returns the options for HOST:PORT, or for sentinel://HOST:PORT,HOST:PORT.
def server(addr)
  return { url: "redis://#{addr}/0" } unless addr.start_with?("sentinel://")

  sentinels = addr.delete_prefix("sentinel://").split(",").map { |one| %i[host port].zip(one.split(":")).to_h }
  { url: "redis://mymaster/0", sentinels: sentinels, role: :master }
end

SERVER = server(ENV.fetch("JOBS_ADDR", addr)).freeze
Redis.silence_deprecations = true # about how Sidekiq calls its client
$stdout.sync = true

# Tells a job whether it failed before.
class Attempts
  def call(_worker, job, _queue)
    Thread.current[:first] = job["retry_count"].nil?
    yield
  end
end

Sidekiq.configure_client { |config| config.redis = SERVER }
Sidekiq.configure_server do |config|
  config.redis = SERVER
  config.options[:poll_interval_average] = 1
  config.server_middleware { |chain| chain.add Attempts }
end

class Job
  include Sidekiq::Worker
  sidekiq_options retry: 5
  sidekiq_retry_in { 1 }

  @@begun = 0

  def perform(job)
    puts "began #{job}"
    if (@@begun += 1) == ENV["JOBS_CRASH_AFTER"].to_i
      Process.kill("TERM", Process.pid)
      sleep # until Sidekiq ends this and gives the job back
    end
    raise "not yet" if job % 20 == 3 && Thread.current[:first]

    puts "done #{job}"
  end
end

# Has one job after the other added, each again until that has worked.
if role == "add"
  count, pause = numbers.map(&:to_i)
  job = 0
  while job < count
    begin
      setter = Job.set(queue: queue)
      job % 20 == 7 ? setter.perform_in(1, job) : setter.perform_async(job)
      job += 1
      sleep pause / 1000.0
    rescue Redis::BaseError => e
      warn e.message
    end
  end
end
