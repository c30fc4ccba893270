# Every verb sets up what it needs. `make run` and `make test` are all a new machine wants.
.PHONY: run test unit templates interop simulate chaos bench fuzz format lint dist docs generate setup clean

SWIFT ?= swift

setup:
	@Scripts/setup.sh

# Builds the broker and starts it on port 9092 with its data in ./data.
run: setup
	$(SWIFT) build -c release --product broker -debug-info-format none $$(Scripts/precompiled-headers.sh -O2)
	.build/release/broker start --data data $(ARGS)

# All tests: layers and formatting, units, real clients against the built broker, a short fuzz run.
test: setup
	Scripts/test.sh

unit: setup
	$(SWIFT) test --disable-xctest

# Templates and examples, copied out of the repository: built, tested, used.
templates: setup
	Scripts/test.sh templates

interop: setup
	Scripts/test.sh interop alone

# LIVES lives of a broker and a fifth as many of a cluster, with every fault there is, from the seed FIRST on.
simulate: LIVES ?= 10000
simulate: setup
	Scripts/build-static.sh Simulation
	SWIFT_DETERMINISTIC_HASHING=1 .build-dist/release/Simulation --brokers $(LIVES) --clusters $$(($(LIVES) / 5)) --first $(or $(FIRST),0)

# Three real nodes that are killed, frozen, cut off and started anew for MINUTES, with clients at work. Needs root.
chaos: dist
	Scripts/setup.sh tests
	.venv/bin/python Tests/Interop/chaos.py --minutes $(or $(MINUTES),20)

bench: dist
	BROKER=dist/broker Benchmarks/run.sh $(ARGS)

fuzz: setup
	Tests/Fuzz/run.sh $(or $(SECONDS_PER_TARGET),60)

generate:
	$(SWIFT) run ProtocolGenerator Protocol Sources/BrokerFramework/Values/Wire/Generated
	Scripts/embed.sh

format:
	$(SWIFT) format --in-place --recursive Package.swift Sources Tests Templates Examples

lint:
	$(SWIFT) format lint --strict --recursive Package.swift Sources Tests Templates Examples

# One static executable, and where there is dpkg-deb a Debian package of it.
dist: setup
	Scripts/dist.sh
	if command -v dpkg-deb >/dev/null; then Scripts/package-debian.sh; fi

# The documentation as a site: .build/docs.
docs: setup
	Scripts/docs.sh

clean:
	rm -rf .build .build-* .venv dist
