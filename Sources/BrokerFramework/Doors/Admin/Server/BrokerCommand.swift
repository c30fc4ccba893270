import ArgumentParser
import BrokerRuntime

/// The whole command line of a broker.
struct BrokerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "broker", abstract: "A Kafka-compatible message broker in one file.",
        discussion: """
            Start one and use it with any Kafka client:

              broker start --data ./data
              kcat -b localhost:9092 -L

            or with the commands below. Each explains itself: 'broker help topics create'. Most take \
            --output json, and then answer with one JSON value per line on standard output; what goes wrong is \
            one JSON object on standard error: {"error":{"code":…,"message":…,"advice":…,"kafkaError":…,"exitCode":…}}.

            EXIT CODES
              0   done
              1   failed               the cluster refused, or something else went wrong
              2   not_found            a topic, partition, group, broker or config is not there
              3   already_exists
              64  usage                the arguments make no sense
              65  bad_input            the input could not be understood
              69  unreachable          no broker could be reached
              74  input_output         standard output could not be written
              75  timed_out            no answer came in time
              77  not_permitted        the cluster does not allow it
              130, 143                 ended by Control-C, by SIGTERM

            ENVIRONMENT
              BROKER_BOOTSTRAP         the brokers to ask, where -b is not given
              BROKER_COMMAND_CONFIG    how to log in there, where --command-config is not given
              NO_COLOR                 no colours, even on a terminal
            """, version: BrokerRelease.version,
        subcommands: [
            StartCommand.self, DevCommand.self, FormatCommand.self, DumpLogCommand.self, TopicsCommand.self,
            GroupsCommand.self, TransactionsCommand.self, ProduceCommand.self, ConsumeCommand.self, ConfigsCommand.self,
            UsersCommand.self, TokensCommand.self, AclsCommand.self, ClusterCommand.self, ReassignCommand.self,
            LogDirsCommand.self, CleanupCommand.self, PluginsCommand.self, ExplainCommand.self, DoctorCommand.self,
            BundleCommand.self, NewCommand.self, BuildCommand.self, VersionCommand.self, CompletionCommand.self,
        ])
}
