package main

import "github.com/spf13/cobra"

// helpTopics returns the texts of 'selkie help' that are not about one command.
func helpTopics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "admin", Short: "How a command finds its agent", Long: adminTopic},
		{Use: "settings", Short: "Flags, environment variables and the configuration file", Long: settingsTopic},
		{Use: "seeds", Short: "The forms of --join", Long: seedsTopic},
		{Use: "health-checks", Short: "The forms of --check", Long: healthChecksTopic},
		{Use: "event-handlers", Short: "What the commands of --on-event and --on-query receive", Long: eventHandlersTopic},
		{Use: "exit-codes", Short: "What the exit codes mean", Long: exitCodesTopic},
	}
}

const adminTopic = `Commands talk to an agent through its admin endpoint. If only one agent runs on this
machine, they find it by themselves. Otherwise, name it with --admin or SELKIE_ADMIN:

  7947                     the agent on this machine that is bound to this port
  unix:///path             the agent at this Unix socket
  http://host:port[/path]  an agent or a program that serves the API over HTTP
  https://host:port[/path] the same over HTTPS

Only an http:// or https:// URL reaches another machine. A plain IP:port selects the agent
with that address on this machine, and the command fails if there is none.

HTTP requires a token. It is read from the file of --admin-token-file, or else
from SELKIE_ADMIN_TOKEN, or else from the file that SELKIE_ADMIN_TOKEN_FILE names. Give a command
the least of the agent's tokens that it needs:

  read    commands that only look, including doctor and backups
  app     also lead, register, writes to maps, and the drain of a service
  admin   everything else; a socket needs no token, and allows everything

When the agent revokes the token, a command that keeps running reads its token file again. It goes
on if the file has a new token, so change a client's copy of the file before the agent's. This holds
for watch, map watch, services --watch, top, see, wait, ping, map import and lead. A stream begins
anew: watch prints a snapshot in place of missed events, and watch --log can miss lines. If the file
has no valid new token, only lead and see keep trying.

Over HTTPS, commands trust the CAs in the file of --admin-tls-ca or SELKIE_ADMIN_TLS_CA, or
else those of the system. The host in the URL must be a name in the agent's certificate.`

const settingsTopic = `Every setting of 'selkie agent' is a flag, and can also be given in two other ways:

  SELKIE_LOG_LEVEL=debug   as an environment variable
  log-level = "debug"      in the TOML file that --config names

Flags override environment variables, which override the file. The agent warns of each
setting that is overridden.

SELKIE_JOIN, SELKIE_TAG, SELKIE_SERVICE, SELKIE_CHECK, SELKIE_CHECK_OPTION,
SELKIE_FORWARDED_PORT, SELKIE_TLS_PEER and SELKIE_VOTERS take comma-separated values. In the
file, join, service, check, check-option, forwarded-port, tls-peer, voters and on-event are
lists, and tags are a table, [tags].`

const seedsTopic = `A seed is a member through which an agent joins the cluster. The agent contacts its seeds
until one answers, and every few minutes after that. --join can be repeated, and takes:

  host:port       a member; a host name stands for all of its addresses
  host            the same, at port 7946
  dns+name:port   the same as host:port
  dnssrv+name     the members in the SRV records of a name
  file=PATH       a file with one member on each line; # begins a comment
  exec=COMMAND    a command that prints such lines`

const healthChecksTopic = `--service web=8080 announces a service at that port of this member, and
--service web=IP:PORT one at another address. Labels precede the name, as in
blue.web=8080. With --check web=TARGET, the service is usable only while TARGET is healthy.
If it has several instances, name one by its address, as in --check web:8080=TARGET:

  http://URL        answers with a 2xx status; also https://; no redirects or proxies
  tcp://HOST:PORT   accepts a connection
  exec=COMMAND      exits with 0, and prints at most 16 MiB

A health check runs every --check-interval, which is also its timeout. A service is
unhealthy until its first success. After that, two failures in a row mark it unhealthy,
and two successes healthy. A result that contradicts its state is checked again within two
seconds. Other members see only a short reason for a failure; output and response bodies go
to the log.

A service is also unusable if its server listens only on loopback or at another address, or
if it has no health check and has stopped listening. The agent can tell that on Linux, macOS,
FreeBSD and Windows. --forwarded-port exempts a port whose callers a firewall or a proxy
passes on.

--check-option web.KEY=VALUE changes the checks of a service, or with web:8080.KEY one:

  interval      how often it runs (default --check-interval)
  timeout       how long it may take (default its interval)
  server-name   the name in the Host header and in the server's certificate
  ca-file       a PEM file with the CAs to trust in place of the system's
  skip-verify   true accepts any certificate
  failures      how many failures in a row mark it unhealthy (default 2)
  standby       true says that failing is a normal state, which causes no warning
  failover      how long a holder may fail before its lease moves to a healthy standby,
                or off (default 1m)
  start-time    how long a new holder may take to become healthy, with standby=true
                (default 5m with the option failover, and otherwise no limit)`

const eventHandlersTopic = `--on-event runs a shell command for each event that 'selkie watch --all' prints. To limit
it to some kinds, list them before a colon: --on-event snapshot,up,down:./handler.sh. The
handler receives the event as JSON on standard input, and these environment variables:

  SELKIE_EVENT    the kind of the event
  SELKIE_MEMBER   the address of the member
  SELKIE_NAME     its name, in double quotes and escaped unless it is a plain word
  SELKIE_ADMIN    the admin endpoint, so that the handler can run selkie commands
  SELKIE_INFORMED false while the agent has not joined, is cut off or has left

A handler runs for one event at a time, for at most 30 seconds. If it falls behind, events
about members that come or go are delivered first, and the oldest events are dropped.
A snapshot event lists all members. It comes once the agent has joined, and again after
dropped events. If the handler fails for a snapshot or an event about a member, it is
retried for ten minutes. Its output is logged at the debug level.

--on-query runs a shell command that answers 'selkie query'. It receives the query on
standard input, and the sender in SELKIE_MEMBER and SELKIE_NAME. Its output, at most
1 MiB within 30 seconds, is the response. If it fails, the sender receives its standard
error. Up to 16 queries are answered at the same time.`

const exitCodesTopic = `Exit codes:

    0  success
    1  the command failed
    2  the command line or the configuration is wrong
    3  nothing matched
    4  no agent can be reached
    5  some members failed
   69  lead gave up, and the holder of the lease is unknown
   73  lead gave up, because another holder has the lease
   75  lead has lost its lease
  126  lead cannot run the command
  127  lead cannot find the command
  130  interrupted`
