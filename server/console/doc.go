// Package console serves the pages with which people look at queues and act on them.
//
// The console has no direct access to the data. Each request is a visit: it gets a client with the
// permissions of its user, sends commands, and fills a template with the replies. In a cluster the
// visit sends each command to the node that leads its key.
//
//	console.go   the table of pages, and the path of a request
//	login.go     who a request is from
//	visit.go     commands, here and on other nodes (nodes.go)
//	actions.go   the table of buttons; act.go asks, sends and reports
//	editor.go    the form for a message; again.go returns what the user has typed
//	choose.go    a typed search as options of XSEARCH; search.go sends them
//	jobs.go      the names of named jobs
//	refresh.go   how pages stay fresh and cheap
//	proxy.go     requests that have passed a proxy
//	text.go      users' bytes as text, and as parameters of links
//
// Every other file builds the page of its name. A page must work without static/console.js, which
// only formats numbers and times, keeps the page fresh, and saves trips to the server.
package console
