package bench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Backlog measures streams that are larger than memory.
func Backlog(ctx context.Context, o BacklogOptions) (report BacklogReport, err error) {
	var loads []costLoad
	add := func(name, about string, rounds int, run func(*diskRun) error) {
		loads = append(loads, costLoad{
			name:   name,
			about:  about,
			rounds: rounds,
			flags:  o.flags(),
			run:    func(r *costRun) error { return run(&diskRun{r, o}) },
		})
	}
	add("speed", "fill and drain 1.5 GiB", o.rounds(), (*diskRun).speed)
	add("large", "20 GiB in one stream", 1, (*diskRun).large)
	add("space", "10 GiB on disk", 1, (*diskRun).space)
	add("many", "10,000 streams of 1 MiB", 1, (*diskRun).manyStreams)
	add("replica", "a replica is away for 1 GiB", 1, (*diskRun).replica)
	for _, l := range coldLoads {
		add(l.name, l.about, 1, l.run)
	}
	for _, l := range delayedLoads {
		add(l.name, l.about, 1, l.run)
	}
	alone := o.ScaleOptions
	alone.Versus = nil // the loads "speed" and "delayed-start" run the other builds themselves
	err = o.plan().run(ctx, nil, new(Measured), func(r *runner) error { return alone.costs(r, loads, &report.Loads) })
	return report, err
}

// flags switch bundles on, and re-enable the snapshots that other benchmarks switch off.
func (o BacklogOptions) flags() []string {
	memory := "256mb"
	if o.Quick {
		memory = "64mb"
	}
	return []string{"--stream-memory", memory, "--auto-aof-rewrite-percentage", "100", "--enable-debug-command", "local"}
}

// diskRun is one round of a load of Backlog. It begins with an empty server that makes bundles.
type diskRun struct {
	*costRun
	options BacklogOptions
}

// inGiB returns the number of orders in the given number of GiB, scaled to the requested size.
func (r *diskRun) inGiB(size float64) int {
	if r.quick {
		size /= 200
	}
	return max(int(size*r.size*ordersInGiB), 1)
}

func (r *diskRun) broker() orderBroker { return streamBroker(r.server.Addr) }

// startCold kills the server, and starts it again with its files out of the page cache.
func (r *diskRun) startCold() error {
	l := r.server.Launch
	r.server.Kill()
	r.stop()
	if err := dropFromCache(l.Dir); err != nil {
		return err
	}
	return r.start(l)
}

// inNewDir calls do with a directory for data, and removes it afterwards.
func (r *diskRun) inNewDir(do func(dir string) error) error {
	dir, err := r.host.DataDir()
	if err != nil {
		return err
	}
	return errors.Join(do(dir), os.RemoveAll(dir))
}

// p99Beside runs do while another client adds an order to another stream, with a pause of a
// millisecond after each. It returns the 99th percentile of that client's waits, in ms.
func (r *diskRun) p99Beside(do func() error) (float64, error) {
	done := make(chan error, 1)
	go func() { done <- do() }()
	var waits []time.Duration
	for len(waits) == 0 || len(done) == 0 {
		r.p.ask('$', -1, "XADD", "other", "MAXLEN", "100", "*", "data", orders()[0])
		began := time.Now()
		if err := r.p.flush(); err != nil {
			return 0, errors.Join(err, <-done)
		}
		waits = append(waits, time.Since(began))
		time.Sleep(time.Millisecond)
	}
	slices.Sort(waits)
	return inMS(waits[len(waits)*99/100]), <-done
}

// infoOf returns a number from a server's INFO.
func infoOf(s *Server, section, name string) (n float64, err error) {
	err = asked(s, func(a *admin) error {
		fields, err := a.info(section)
		n = infoNumber(fields, name)
		if err == nil && fields[name] == "" {
			err = fmt.Errorf("INFO %s has no %s", section, name)
		}
		return err
	})
	return n, err
}

// inOrder runs steps until one fails.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// eachFile visits the files below dir. A running server may delete some meanwhile.
func eachFile(dir string, visit func(*os.File) error) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			var f *os.File
			if f, err = os.Open(path); err == nil {
				err = errors.Join(visit(f), f.Close())
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// dropFromCache removes the files below dir from the kernel's page cache.
func dropFromCache(dir string) error {
	return eachFile(dir, func(f *os.File) error {
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	})
}

// diskMiB returns the disk space of the files below dir.
func diskMiB(dir string) (size float64, err error) {
	err = eachFile(dir, func(f *os.File) error {
		var stat unix.Stat_t
		err := unix.Fstat(int(f.Fd()), &stat)
		size += float64(stat.Blocks) * 512 / (1 << 20)
		return err
	})
	return size, err
}
