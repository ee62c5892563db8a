// `mycel torchrun` and `mycel job run`: both hand their command line to python/mycel/_ranks, in the user's own Python.
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/folder_glob.h"
#include "tools/cli/commands.h"
#include "tools/cli/conf.h"
#include "tools/cli/verbs.h"
#include "tools/job/supervisor.h"

// The Python that has the user's packages: torchrun's variable, the environment that has this program, or PATH's.
static const char *find_python(const char *prefix, char beside[PATH_MAX])
{
    const char *named = getenv("PYTHON_EXEC");
    glob_t found;
    if (named && named[0]) return named;
    (void)folder_glob(prefix, "lib/python3*/site-packages/torch", &found);
    snprintf(beside, PATH_MAX, "%s/bin/python3", prefix);
    const bool has_torch = found.gl_pathc && access(beside, X_OK) == 0;
    globfree(&found);
    return has_torch ? beside : "python3";
}

// Only Python knows where torchrun's flags end. A wrong yes costs the job its terminal, but doesn't detach it.
static bool may_detach(const char *const *given, size_t count)
{
    for (size_t i = 0; i < count && strcmp(given[i], "--") != 0; i++)
        if (strlen(given[i]) >= strlen("--de") && strncmp(given[i], "--detach", strlen(given[i])) == 0) return true;
    return false;
}

// Hands Python the key `mount` of mycel.conf, a line for each folder (python/mycel/_ranks/_mounts.py).
static bool export_usual_mounts(const struct call *call)
{
    static struct conf conf;
    static char lines[CONF_TEXT_MAX + 1];  // The file had them with their newlines.
    char error[ARGS_ERROR_SIZE];
    size_t size = 0;
    conf_open(&conf, &command_table);
    if (conf_read(&conf, call->home, error)) fprintf(stderr, "mycel: warning: %s\n", error);
    const struct conf_line *line;
    for (size_t i = 0; (line = conf_of(&conf, &conf_mount, i)); i++)
        size += (size_t)snprintf(lines + size, sizeof lines - size, "%s\n", line->value);
    conf_close(&conf);
    return setenv("MYCEL_JOB_MOUNTS", lines, 1) == 0;
}

// The package that came with this program goes before an installed one, so the environment needn't have any.
static int become_python(struct call *call, const char *verb, const char *const *given, size_t given_count)
{
    char prefix[PATH_MAX], beside[PATH_MAX];
    glob_t package;
    if (!supervisor_start(may_detach(given, given_count))) {
        output_error(&call->out, core_error_name(CORE_ERR_FAILED), "cannot start the job: %s", strerror(errno));
        return core_error_exit(CORE_ERR_FAILED);
    }
    folder_of_installation(prefix);
    const char **words = calloc(given_count + 10, sizeof *words);
    size_t count = 0;
    if (!words) return core_error_exit(CORE_ERR_NO_MEMORY);
    (void)folder_glob(prefix, "{lib/mycel/python,lib/python3*/*-packages,../python}/mycel/_ranks/_start.py", &package);
    words[count++] = strcmp(verb, "job") == 0 ? "python3" : find_python(prefix, beside);  // as the command finds it
    words[count++] = package.gl_pathc ? package.gl_pathv[0] : "-mmycel._ranks._start";
    words[count++] = "command";
    words[count++] = verb;
    words[count++] = "--home";
    words[count++] = call->home;
    if (call->out.verbose) words[count++] = "--verbose";  // It stood before the verb.
    if (call->out.json && may_detach(given, given_count)) words[count++] = "--json";
    for (size_t i = 0; i < given_count; i++) words[count++] = given[i];
    if (export_usual_mounts(call) && setenv("MYCEL_PROGRAM", call->program, 1) == 0)
        execvp(words[0], (char **)(uintptr_t)words);
    output_error(&call->out, core_error_name(CORE_ERR_NOT_FOUND),
                 "cannot start %s: %s; activate an environment with Python", words[0], strerror(errno));
    globfree(&package);
    free(words);
    return core_error_exit(CORE_ERR_NOT_FOUND);
}

int command_torchrun(struct call *call)
{
    return become_python(call, "torchrun", (const char *const *)call->args.rest, call->args.rest_count);
}

int command_job_run(struct call *call)
{
    char **given = call->argv + 1;
    size_t count = 0;
    while (strcmp(*given++, "job") != 0) continue;
    while (strcmp(*given++, "run") != 0) continue;
    while (given[count]) count++;
    return become_python(call, "job", (const char *const *)given, count);
}
