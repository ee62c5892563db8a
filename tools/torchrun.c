// `mycel torchrun`: hands the command line to the Python package (python/mycel/_ranks), in the user's own Python.
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/folder_glob.h"
#include "tools/cli/verbs.h"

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

// The package that came with this program goes before an installed one, so the environment needn't have any.
int command_torchrun(struct call *call)
{
    char prefix[PATH_MAX], beside[PATH_MAX];
    glob_t package;
    folder_of_installation(prefix);
    const char **words = calloc(call->args.rest_count + 7, sizeof *words);
    size_t count = 0;
    if (!words) return core_error_exit(CORE_ERR_NO_MEMORY);
    (void)folder_glob(prefix, "{lib/mycel/python,lib/python3*/*-packages,../python}/mycel/_ranks/_start.py", &package);
    words[count++] = find_python(prefix, beside);
    words[count++] = package.gl_pathc ? package.gl_pathv[0] : "-mmycel._ranks._start";
    words[count++] = "command";
    words[count++] = "--home";
    words[count++] = call->home;
    if (call->out.verbose) words[count++] = "--verbose";  // It stood before the verb.
    for (size_t i = 0; i < call->args.rest_count; i++) words[count++] = call->args.rest[i];
    if (setenv("MYCEL_PROGRAM", call->program, 1) == 0) execvp(words[0], (char **)(uintptr_t)words);
    output_error(&call->out, core_error_name(CORE_ERR_NOT_FOUND),
                 "cannot start %s: %s; activate the environment that has PyTorch", words[0], strerror(errno));
    globfree(&package);
    free(words);
    return core_error_exit(CORE_ERR_NOT_FOUND);
}
