#!/bin/sh
# dpkg passes "remove" and rpm passes 0, unless this is an upgrade.
set -e
if [ -d /run/systemd/system ] && { [ "$1" = remove ] || [ "$1" = 0 ]; }; then
	systemctl disable --now selkie
fi
