"""Access to a running job: terminals, second commands, ports and ssh (docs/shells.md). Each is a stream to an agent.

    a client (tools/job/stream.h) <--a Unix socket--> the attempt (_server) <--its line--> an agent (_service)

The attempt only copies a stream's bytes. A port's are raw. Those of a *session*, which is a process with its input and
output, are frames that the client and the agent exchange.

Invariants
  1. Only the attempt opens streams, and only for a client of its own Unix user. It has no handler by which an agent
     could open one.
  2. A session's bytes reach no log and no record.
  3. A line never waits for a stream's reader, since each stream has its own credit (_streams).

On the starter
    _server             the socket, and its clients' requests
    _watches, _idle     the notice of a server without a port, and the idle limit
    _ssh_keys           the keys of a job's logins
On each host
    _service            the agent's handlers
    _session, _login    a session's process, and the start of the user's shell
    _sshd, _ssh_login   the host's sshd, and the program that begins each of its logins
    _activity           the signs of a job's use
    _listeners          the ports on which a job listens
At both ends
    _streams            streams with credits, and the copying between them and descriptors
    _history            the shell's history
"""
