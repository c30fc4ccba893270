#!/usr/bin/env bash
# Makes a Debian package of dist/broker: the executable with its manual pages, a systemd unit, and a configuration that upgrades leave alone.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$(dist/broker version --output json | sed -nE 's/.*"version": ?"([^"]+)".*/\1/p')
architecture=$(dpkg --print-architecture)
root=$(mktemp -d)
chmod 755 "$root"
trap 'rm -rf "$root"' EXIT

install -Dm755 dist/broker "$root/usr/bin/broker"
install -Dm644 Deploy/server.properties "$root/etc/broker/server.properties"
install -Dm644 --target-directory "$root/usr/share/man/man1" dist/man/*.1
gzip -9n "$root"/usr/share/man/man1/*
install -d "$root/lib/systemd/system" "$root/usr/share/bash-completion/completions" "$root/DEBIAN"
sed -e '1,2d' -e 's|/usr/local/bin|/usr/bin|' Deploy/broker.service >"$root/lib/systemd/system/broker.service"
dist/broker completion bash >"$root/usr/share/bash-completion/completions/broker"
echo /etc/broker/server.properties >"$root/DEBIAN/conffiles"
cat >"$root/DEBIAN/control" <<END
Package: broker
Version: $version
Architecture: $architecture
Maintainer: The BrokerFramework authors <broker@localhost>
Section: net
Priority: optional
Suggests: kcat
Description: Kafka-compatible message broker
 One executable without a JVM. Any Kafka client works against it, and its
 partitioners, cleanup policies, codecs and storage are plug-ins.
 The service is broker.service, its configuration /etc/broker/server.properties.
END
cat >"$root/DEBIAN/postinst" <<'END'
#!/bin/sh
set -e
if ! getent passwd broker >/dev/null; then
    useradd --system --no-create-home --home-dir /var/lib/broker --shell /usr/sbin/nologin broker
fi
# 'broker format' wants it before systemd would make it.
[ -e /var/lib/broker ] || install -d -o broker -g broker -m 750 /var/lib/broker
# It may get passwords.
if [ -z "$2" ]; then chgrp broker /etc/broker/server.properties && chmod 640 /etc/broker/server.properties; fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    # An upgrade is a restart in order; the first start is for whoever has looked at the configuration.
    [ -z "$2" ] || systemctl try-restart broker.service
fi
END
cat >"$root/DEBIAN/prerm" <<'END'
#!/bin/sh
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then systemctl disable --now broker.service; fi
END
chmod 755 "$root/DEBIAN/postinst" "$root/DEBIAN/prerm"
dpkg-deb --root-owner-group -Zzstd -z9 --build "$root" "dist/broker_${version}_$architecture.deb"
