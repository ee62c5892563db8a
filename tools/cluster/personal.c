#include "tools/cluster/personal.h"

#include <ctype.h>
#include <errno.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/commands.h"
#include "tools/cli/conf.h"

enum home_lending { LENDING_UNSET, LENDING_NONE, LENDING_OTHER };

const char *personal_name(char out[CHARTER_NAME_MAX + 1])
{
    const struct passwd *user = getpwuid(getuid());
    char host[HOME_HOST_SIZE];
    home_path_host(host);
    if (user && isalnum((unsigned char)user->pw_name[0]))
        snprintf(out, CHARTER_NAME_MAX + 1, "%.30s-%.32s", user->pw_name, host);
    else
        snprintf(out, CHARTER_NAME_MAX + 1, "user%u-%.32s", (unsigned)getuid(), host);
    for (char *at = out; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr("._", *at)) *at = '-';
    return out;
}

// Reads the key `lend` of the home's own mycel.conf. The peer's start reports an invalid file.
static enum home_lending read_lending(const char *home)
{
    static struct conf conf;
    char error[ARGS_ERROR_SIZE];
    enum home_lending lending = LENDING_UNSET;
    conf_open(&conf, &command_table);
    (void)!conf_read(&conf, home, error);
    for (const struct conf_line *line = conf.lines; line < conf.lines + conf.line_count; line++)
        if (line->from == CONF_HOME && strcmp(line->key->name, "lend") == 0)
            lending = strcmp(line->value, "none") == 0 ? LENDING_NONE : LENDING_OTHER;
    conf_close(&conf);
    return lending;
}

int personal_check_home(const struct call *call)
{
    char key[HOME_PATH_SIZE + 8];
    snprintf(key, sizeof key, "%s/key", call->home);
    const enum home_lending lending = read_lending(call->home);
    const bool is_new = lending == LENDING_UNSET && access(key, F_OK) != 0;
    if (is_new || lending == LENDING_NONE) return 0;
    output_error(&call->out, core_error_name(CORE_ERR_EXISTS),
                 "the peer in %s isn't a personal one; use an account of your own, or another --home, or write "
                 "'lend = none' into its mycel.conf",
                 call->home);
    return core_error_exit(CORE_ERR_EXISTS);
}

static int append_to_file(const struct call *call, const char *name, const char *text)
{
    char path[HOME_PATH_SIZE + 16];
    snprintf(path, sizeof path, "%s/%s", call->home, name);
    FILE *file = fopen(path, "ae");
    const bool is_written = file && fputs(text, file) >= 0;
    if (file && fclose(file) == 0 && is_written) return 0;
    output_error(&call->out, core_error_name(CORE_ERR_IO), "cannot write %s: %s", path, strerror(errno));
    return core_error_exit(CORE_ERR_IO);
}

int personal_store_setting(const struct call *call)
{
    const bool has_line = read_lending(call->home) == LENDING_NONE;
    const int status = has_line ? 0 : append_to_file(call, "mycel.conf", "\nlend = none  # by up --personal\n");
    return status ? status : append_to_file(call, "personal", "");
}
