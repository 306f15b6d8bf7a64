module github.com/streamd/streamd/tests/integration/clients

go 1.27.0

require (
	github.com/redis/go-redis/v9 v9.23.0
	github.com/redis/rueidis v1.0.80
)
