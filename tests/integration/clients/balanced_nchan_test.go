package clients

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const nchanModule = "/usr/lib/nginx/modules/ngx_nchan_module.so"

// nchanConfig takes the module, the address of Redis and that of nginx.
const nchanConfig = `load_module %s;
daemon off;
master_process off;
pid nginx.pid;
error_log stderr notice;
events {}
http {
  access_log off;
  client_body_temp_path tmp;
  fastcgi_temp_path tmp;
  proxy_temp_path tmp;
  scgi_temp_path tmp;
  uwsgi_temp_path tmp;
  upstream store {
    nchan_redis_server redis://%s;
  }
  server {
    listen %s;
    location ~ ^/(\w+)$ {
      nchan_publisher http;
      nchan_subscriber http-raw-stream;
      nchan_channel_id $1;
      nchan_message_buffer_length 100;
      nchan_redis_pass store;
    }
  }
}
`

var nchanClient = &http.Client{Timeout: kit.Patience}

// startNchan starts an nginx that stores its channels at store, and returns its URL.
func startNchan(t *testing.T, store string) string {
	t.Helper()
	addr := kit.FreeAddr(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "nginx.conf")
	kit.Equal(t, "error", os.WriteFile(file, fmt.Appendf(nil, nchanConfig, nchanModule, store, addr), 0o600), nil)
	nginx := suite.Start(t, kit.Command(t, kit.Tool(t, "nginx"), "-p", dir, "-c", file, "-e", "stderr"))
	t.Cleanup(func() {
		nginx.Kill()
		if t.Failed() {
			t.Logf("%.4000s", nginx.Log)
		}
	})
	url := "http://" + addr
	nginx.Until("it takes messages", func() bool { return postMessage(url+"/probe", 0) == nil })
	return url
}

func postMessage(url string, n int) error {
	reply, err := nchanClient.Post(url, "text/plain", strings.NewReader(strconv.Itoa(n)))
	if err != nil {
		return err
	}
	_ = reply.Body.Close()
	if reply.StatusCode != http.StatusCreated && reply.StatusCode != http.StatusAccepted {
		return fmt.Errorf("POST %s: %s", url, reply.Status)
	}
	return nil
}

// TestBalancedNchan: the subscribers of three web servers get a stored message, and then the new
// ones of each server. Nchan reads the topology from INFO, and loads its scripts once.
func TestBalancedNchan(t *testing.T) {
	suite.VeryLong(t, "CI does not install nginx")
	if _, err := os.Stat(nchanModule); err != nil {
		kit.Missing(t, "libnginx-mod-nchan is not installed")
	}
	t.Parallel()
	store := startBalanced(t)
	var urls []string
	for range 3 {
		urls = append(urls, startNchan(t, store)+"/news")
	}
	kit.Equal(t, "error", postMessage(urls[0], 0), nil)
	var subscribers []*bufio.Reader
	for _, url := range urls {
		reply, err := nchanClient.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = reply.Body.Close() })
		subscribers = append(subscribers, bufio.NewReader(reply.Body))
	}
	for n := range 20 {
		for _, s := range subscribers {
			kit.Equal(t, "message", kit.Must[string](t)(s.ReadString('\n')), fmt.Sprintln(n))
		}
		kit.Equal(t, "error", postMessage(urls[n%len(urls)], n+1), nil)
	}
}
