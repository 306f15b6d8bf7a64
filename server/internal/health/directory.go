package health

// DirectoryLost begins the finding, and the line in the server's log.
const DirectoryLost = "the data directory was emptied, unmounted or replaced"

func checkDirectory(s *server, found report) {
	persists := s.Settings.AppendOnly() || len(s.Settings.SavePoints()) > 0
	if s.env.MissingFile == "" || !persists {
		return
	}
	rescue := "save the data with `redis-cli --rdb dump.rdb`, and only then restart on a directory with just that file"
	if s.disk.Bundles > 0 {
		rescue = "and follow \"A lost data directory\" in docs/repair.md: `redis-cli --rdb` fails without bundles/"
	}
	found(DirectoryLost+": the next start would lack the data in "+s.env.MissingFile,
		"do not restart. Move or mount the original directory back. If it is gone, stop the clients, "+rescue)
}
