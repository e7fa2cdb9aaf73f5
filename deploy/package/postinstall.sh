#!/bin/sh
# The service is not started or restarted: it needs a key, and members restart one after another.
set -e
getent passwd selkie >/dev/null ||
	useradd --system --user-group --home-dir /var/lib/selkie --shell /usr/sbin/nologin selkie
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
