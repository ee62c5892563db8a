#include "tools/job/access.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/defaults.h"
#include "core/file.h"
#include "tools/job/raw_terminal.h"
#include "tools/job/session.h"
#include "tools/job/shell.h"
#include "tools/job/sweep.h"

static enum core_err check_flags(const struct job_access *a, struct args *args)
{
    const bool is_interactive = a->has_session || a->ports.count;
    if (a->has_session && args_has(args, "detach"))
        return args_refuse(args->error, "a detached job has no terminal; start it without one, and enter it by "
                                        "'mycel job shell ID'");
    if (a->has_session && strcmp(args_text(args, "per", "job"), "job") != 0)
        return args_refuse(args->error, "several processes can't share a terminal; use --per job, or enter the job by "
                                        "'mycel job shell ID'");
    if (args_has(args, "idle") && !is_interactive)
        return args_refuse(args->error, "--idle needs --tty or --port, since other jobs have no idle limit");
    if (!args_seconds(args, "idle", 1)) return args_refuse(args->error, "--idle needs a time above 0");
    if (is_interactive && sweep_is_asked(args))
        return args_refuse(args->error, "a sweep's jobs can't share a terminal or a port; 'mycel job shell ID.N' and "
                                        "'mycel job port ID.N' reach one of them");
    return CORE_ERR_OK;
}

// The plan mounts that program if it lies in the user's home. A host that lacks it takes another shell.
static void take_shell_as_command(struct args *args, json_t *flags)
{
    static char bash[] = "bash", *words[2];
    char *own = getenv("SHELL");
    words[0] = own && access(own, X_OK) == 0 ? own : bash;
    args->rest = words;
    args->rest_count = 1;
    json_object_set_new(flags, "is_shell", json_true());
    if (!args_has(args, "name")) json_object_set_new(flags, "name", json_string("shell"));
}

enum core_err job_access_read_flags(struct job_access *a, struct args *args, json_t *flags)
{
    const char *text;
    for (size_t i = 0; (text = args_nth(args, "port", i)); i++)
        if (job_ports_add(&a->ports, text, args->error)) return CORE_ERR_USAGE;
    a->has_session = args_has(args, "tty") || strcmp(args->command->sub, "shell") == 0;
    a->has_terminal = a->has_session && shell_wants_terminal(args);
    if (a->has_session) json_object_set_new(flags, "has_session", json_true());
    if (a->has_session && !args->rest_count) take_shell_as_command(args, flags);
    if (!args_has(args, "idle"))
        json_object_set_new(flags, "awaited_idle", json_integer((json_int_t)DEFAULT_IDLE_HOURS * 3600));
    return check_flags(a, args);
}

// ---- the session's client ----

// A job doesn't outlast its terminal, so the client then hangs it up. The attempt itself reports all other endings.
static _Noreturn void be_client(const char *record, bool has_terminal, pid_t supervisor)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) || getppid() != supervisor) _exit(1);
    signal(SIGINT, SIG_IGN);  // Without a raw terminal, Ctrl-C goes to the supervisor, which allows a last save.
    file_close_range(STDERR_FILENO + 1, ~0u);
    json_t *terminal = has_terminal ? raw_terminal_describe() : json_null();
    const int socket = stream_request(record, json_pack("{s:s, s:o}", "open", "main", "terminal", terminal), -1);
    if (socket >= 0 && !stream_read_answer(socket)) _exit(0);
    const struct session_result result =
        socket < 0 ? (struct session_result){.ending = SESSION_LEFT} : session_run(socket, has_terminal);
    const char *fault = session_name_fault(result);
    if (fault) fprintf(stderr, "mycel: %s: %s\n", fault, strerror(result.error));
    if (result.ending != SESSION_EXITED && result.ending != SESSION_LOST) (void)kill(supervisor, SIGHUP);
    _exit(fault ? result.error : 0);
}

void job_access_begin(struct job_access *a, const char *record, bool is_local)
{
    const pid_t supervisor = getpid();
    (void)job_ports_place(&a->ports, is_local);
    if (is_local) job_ports_warn_of_taken(&a->ports);
    if (!a->has_session || a->client) return;
    if (a->has_terminal) raw_terminal_save();
    a->client = fork();
    if (a->client == 0) be_client(record, a->has_terminal, supervisor);
    if (a->client > 0) return;
    a->client = 0;
    a->ports.say(a->ports.context, "the job ends, since no process can be started for its terminal");
    (void)raise(SIGHUP);
}

int job_access_end(struct job_access *a)
{
    int ending = 0;
    if (!a->client) return 0;
    while (waitpid(a->client, &ending, 0) < 0 && errno == EINTR) continue;
    a->client = 0;
    if (WIFEXITED(ending)) return WEXITSTATUS(ending);
    raw_terminal_restore();
    return EINTR;
}
