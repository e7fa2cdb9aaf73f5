#!/bin/sh
# The service is not started or restarted: it needs a key, and members restart one after another.
set -e
getent passwd selkie >/dev/null ||
	useradd --system --user-group --home-dir /var/lib/selkie --shell /usr/sbin/nologin selkie
# This group is for the users of jobs, who may use the app socket but read no secret of the agent.
getent group selkie-app >/dev/null || groupadd --system selkie-app
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
