// Package cli is the kit that all of ringbin's commands share. It has three parts:
//
//   - Options: [MergeOptions] completes the flags from the environment, the configuration file and the saved login.
//     [AdaptToLocalNode] adds the defaults and the file owner of the node on this machine or in this container.
//   - Connections: [ClientOptions] has the flags for a cluster and returns its clients. [PastSource] does so for a backup.
//   - Output: [PrintResult] prints text or JSON, [Progress] shows a bar, and [ExplainError] adds the next step to an error.
//
// It defines no command, and imports none of the packages that do.
package cli
