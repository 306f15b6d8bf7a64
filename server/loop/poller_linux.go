package loop

// newPoller returns an epoll poller, or the portable poller of other systems if asElsewhere is
// true. clustered is true for a node of a cluster.
func newPoller(asElsewhere, clustered bool) (poller, error) {
	if asElsewhere {
		return newPortable(), nil
	}
	return newEpoll(clustered)
}
