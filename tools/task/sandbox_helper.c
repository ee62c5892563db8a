// task hold: the process that runs programs for a peer without permission to create namespaces (node/sandbox/holder.h).
#include <pwd.h>

#include "node/notify.h"
#include "node/sandbox/holder.h"
#include "tools/cli/verbs.h"

static void say_ready(void)
{
    notify_service("READY=1");
}

int command_task_hold(struct call *call)
{
    const struct args *args = &call->args;
    const char *user = args_text(args, "peer", NULL);
    struct holder holder = {
        .socket = args_text(args, "socket", NULL), .folder = args_text(args, "folder", NULL), .ready = say_ready};
    if (!user || !holder.socket || !holder.folder || holder.folder[0] != '/') {
        output_error(&call->out, "USAGE", "give --socket SOCKET, --folder DIR (its whole path) and --peer USER");
        return core_error_exit(CORE_ERR_USAGE);
    }
    const struct passwd *found = getpwnam(user);
    if (!found) {
        output_error(&call->out, "USAGE", "unknown user '%s'", user);
        return core_error_exit(CORE_ERR_USAGE);
    }
    holder.peer = found->pw_uid;
    const enum core_err err = holder_serve(&holder);
    output_error(&call->out, core_error_name(err), "can't listen at '%s': %s", holder.socket, core_error_text(err));
    return core_error_exit(err);
}
