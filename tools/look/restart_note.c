#include "tools/look/restart_note.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "node/build_info.h"
#include "tools/cli/client.h"

// A running program's file can't be written, so installers unlink it. Linux then marks the process's link to it.
static bool is_program_replaced(int pid)
{
    static const char mark[] = " (deleted)";
    enum { MARK_SIZE = sizeof mark - 1 };
    char link[32], path[PATH_MAX + MARK_SIZE];
    snprintf(link, sizeof link, "/proc/%d/exe", pid);
    const ssize_t size = readlink(link, path, sizeof path);
    return size > MARK_SIZE && memcmp(path + size - MARK_SIZE, mark, MARK_SIZE) == 0;
}

void restart_note_print(const struct call *call, const json_t *status)
{
    char cause[96] = "this peer's program was replaced", text[2 * sizeof call->mycel + 256];
    const char *version = field_text(status, "version", NODE_VERSION);
    if (strverscmp(version, NODE_VERSION) < 0)
        snprintf(cause, sizeof cause, "this peer runs mycel %.16s, and this command " NODE_VERSION, version);
    else if (!is_program_replaced(home_holder(call->home)))
        return;
    snprintf(text, sizeof text,
             "%s; restart the peer to run the new one: '%s down', then '%s up --detach' with your usual flags", cause,
             call->out.mycel, call->out.mycel);
    output_wrapped(stdout, 9, "note     ", text);
}
