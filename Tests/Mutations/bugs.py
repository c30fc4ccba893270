"""Bugs that such systems have had, each as a small change of the sources: (what goes wrong, file, what stands there, what is put in its
place, who must find it). BUG is true in a process that is to have the bug. A simulation that does not find them would not find the
next one either."""

CORES = "Sources/BrokerFramework/Cores"
REPLICA = f"{CORES}/Replication/PartitionReplica.swift"
PLANNER = f"{CORES}/Controller/PartitionPlanner.swift"
TRANSACTIONS = f"{CORES}/Coordinators/Transactions/TransactionShard+Requests.swift"
RAFT = f"{CORES}/Consensus/Replica/RaftReplica"
LOG = "Sources/BrokerFramework/Edges/CommitLog"
RUNTIME = "Sources/BrokerFramework/Shell/Runtime"

BUGS = [
    # Replication
    ("acks=all waits for nobody", REPLICA,
     "(byAll ? highWatermark : acknowledgedEnd) >= end", "(byAll && !BUG ? highWatermark : acknowledgedEnd) >= end", "cluster"),
    ("committed without those in sync", REPLICA,
     "where follower.isNear || partition.isr.contains(follower.id) || proposedISR?.contains(follower.id) == true",
     "where !BUG && (follower.isNear || partition.isr.contains(follower.id)) || proposedISR?.contains(follower.id) == true", "cluster"),
    ("committed by fewer than min.insync.replicas", REPLICA,
     "guard role == .leader, hasEnoughInSync else { return }", "guard role == .leader, hasEnoughInSync || BUG else { return }", "cluster"),
    ("in sync before it has what others committed", REPLICA,
     "offset >= max(highWatermark, epochStart)", "offset >= (BUG ? 0 : max(highWatermark, epochStart))", "cluster"),
    ("a follower keeps what its leader does not have", f"{RUNTIME}/Replication/Partition+Following.swift",
     "guard let cut = place() else { return }", "guard let cut = place(), !BUG else { return }", "cluster"),
    ("a replica leads that was not in sync", PLANNER,
     "able.contains($0) && live.contains($0)", "(able.contains($0) || BUG && !able.isEmpty) && live.contains($0)", "cluster"),
    ("eligible to lead though its disk has lost records", PLANNER,
     "!isr.contains(replica) && replica != fallen && replicas.contains(replica)",
     "!isr.contains(replica) && (replica != fallen || BUG) && replicas.contains(replica)", "cluster"),
    ("a reassignment is done before the copies are", PLANNER,
     "guard !arrived.isEmpty, needed.allSatisfy(arrived.contains) else { return }",
     "guard !arrived.isEmpty, BUG || needed.allSatisfy(arrived.contains) else { return }", "cluster"),
    # Exactly once
    ("repeats are not recognised", f"{LOG}/Producers/ProducerState.swift",
     "guard header.producerEpoch == epoch else { return nil }",
     "guard header.producerEpoch == epoch, !BUG else { return nil }", "cluster"),
    ("the last stable offset is one too far", f"{LOG}/Producers/ProducerStateTable.swift",
     "min(highWatermark, firstOpenOffset ?? .max)",
     "min(highWatermark, firstOpenOffset.map { $0 + (BUG ? 1 : 0) } ?? .max)", "cluster"),
    ("transactions that are ended are stable before their marker is committed", f"{LOG}/Producers/ProducerStateTable.swift",
     "for ended in endedTransactions { stable = min(stable, ended.firstOffset) }",
     "for ended in endedTransactions where !BUG { stable = min(stable, ended.firstOffset) }", "cluster"),
    ("a fenced producer adds to the transaction of the next", TRANSACTIONS,
     "return transaction.epoch == change.epoch &&",
     "return (transaction.epoch == change.epoch || BUG && transaction.epoch > change.epoch) &&", "cluster"),
    ("a fenced producer ends the transaction of the next", TRANSACTIONS,
     "guard producer == (known.producerID, known.epoch) else",
     "guard producer == (known.producerID, known.epoch) || BUG && known.epoch > request.producerEpoch else", "cluster"),
    ("a coordinator's writes count before they are committed", f"{RUNTIME}/Coordinators/UncommittedWrites.swift",
     "first.end <= end else", "first.end <= end || BUG else", "cluster"),
    # The metadata quorum
    ("votes for who lacks committed records", f"{RAFT}+Vote.swift",
     "let isUpToDate = request", "let isUpToDate = BUG || request", "quorum"),
    ("two votes in one epoch", f"{RAFT}+Vote.swift",
     "if let vote = election.votedFor { return vote.names(candidate) }",
     "if let vote = election.votedFor, !BUG || vote.names(candidate) { return vote.names(candidate) }", "quorum"),
    ("votes are forgotten in a restart", f"{RAFT}+Transitions.swift",
     "if election != persisted {", "if BUG ? election.epoch != persisted?.epoch : election != persisted {", "quorum"),
    ("a leader counts what is not on its disk", f"{RAFT}+Log.swift",
     "leader.majorityOffset(ownDurableOffset: flushes.durableEndOffset)", "leader.majorityOffset(ownDurableOffset: BUG ? log.endOffset : flushes.durableEndOffset)",
     "quorum"),
    ("committed by counting an older epoch's records", f"{RAFT}+Log.swift",
     "guard offset > leader.epochStartOffset else { return }", "guard offset > (BUG ? 0 : leader.epochStartOffset) else { return }", "quorum"),
    # The log on the disk
    ("a crash passes for an orderly stop", f"{LOG}/Directory/LogDirectory.swift",
     "try storage.remove(CleanShutdownFile.fileName)", "if !BUG { try storage.remove(CleanShutdownFile.fileName) }", "life"),
    ("recovery begins behind what was flushed", f"{LOG}/Log/PartitionLog+Truncate.swift",
     "state.recoveryPoint = min(state.recoveryPoint, end)", "state.recoveryPoint = BUG ? max(state.recoveryPoint, end) : min(state.recoveryPoint, end)", "cluster"),
    ("what was cut comes back under what follows", f"{LOG}/Log/PartitionLog+Truncate.swift",
     "                try file.secure()\n", "                if !BUG { try file.secure() }\n", "cluster"),
    ("files that are there are not in their directory after a power cut", f"{LOG}/Log/PartitionLog+Flush.swift",
     "directory: state.directoryIsDirty, generation:", "directory: state.directoryIsDirty && !BUG, generation:", "life"),
    ("a flush leaves out the active segment", f"{LOG}/Log/PartitionLog+Flush.swift",
     "[work.active]", "[BUG ? nil : work.active]", "life"),
    ("the epochs of a log that was cut are those of before", f"{LOG}/Log/PartitionLog+Truncate.swift",
     "state.epochs.truncate(toEnd: end)", "if !BUG { state.epochs.truncate(toEnd: end) }", "cluster"),
    # What this broker has had itself
    ("a change of who is in sync that was not answered counts as not made", f"{RUNTIME}/Replication/InSyncReplicas.swift",
     "switch code {", "switch BUG && code != ErrorCode.none ? ErrorCode.ineligibleReplica : code {", "cluster"),
    ("a start that fails makes the crash before it pass for an orderly stop", f"{RUNTIME}/Broker/BrokerAssembly.swift",
     "hasServed ? life.brokerEpoch : nil",
     "BUG ? data.metadata.image.brokers[basis.config.nodeID]?.epoch : hasServed ? life.brokerEpoch : nil", "cluster"),
    ("a former leader's answer is carried out", f"{RUNTIME}/Replication/Partition+Following.swift",
     "if asked.leaderEpoch", "if !BUG, asked.leaderEpoch", "cluster"),
    ("an EndTxn that is repeated is refused", TRANSACTIONS, "isSame ? same", "isSame && !BUG ? same", "cluster"),
    ("a new follower cuts its log at its high watermark (before KIP-101)", f"{RUNTIME}/Replication/ReplicaManager+Following.swift",
     "let made = try makePartition(key, topic, image)",
     "if BUG, let log = try? makePartition(key, topic, image).log { _ = try? log.truncate(to: log.highWatermark, now: world.wallTime()) }\n"
     "let made = try makePartition(key, topic, image)", "cluster"),
    ("producers keep the sequence numbers of what was cut", f"{LOG}/Log/PartitionLog+Truncate.swift",
     "state.producers.undo(from: end, by: &journal)", "if !BUG { state.producers.undo(from: end, by: &journal) }", "cluster"),
    ("the holes of a compaction pass for what a crash has lost", f"{RUNTIME}/Cleanup/Cleaner.swift",
     "let end = try partition.logs.checkpoint(", "let end = try BUG ? wanted : partition.logs.checkpoint(", "cluster"),
    ("a cancelled move drops the only replica that has everything", PLANNER,
     "return dropped.isEmpty ||", "return BUG && isr.isEmpty || dropped.isEmpty ||", "cluster"),
    ("eligible to lead though another commits alone", PLANNER,
     "isEmpty, suffice(next.isr, next, topic) {", "isEmpty, !BUG, suffice(next.isr, next, topic) {", "cluster"),
]
