#include "node/lent_python.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/path.h"
#include "core/text.h"
#include "sandbox/shown.h"

static bool resolve(const char *folder, const char *name, char real[PATH_MAX])
{
    char path[2 * PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return realpath(path, real);
}

// Reads the settings of a virtual environment (PEP 405). False: its interpreter is missing.
static bool read_settings(struct lent_python *python)
{
    char path[PATH_MAX], line[SANDBOX_FOLDER_SIZE], base[PATH_MAX] = "", home[SANDBOX_FOLDER_SIZE] = "";
    FILE *file = resolve(python->top, "pyvenv.cfg", path) ? fopen(path, "re") : NULL;
    if (!file) return true;
    python->is_isolated = true;
    while (fgets(line, sizeof line, file)) {
        if (strstr(line, "include-system-site-packages = true")) python->is_isolated = false;
        (void)sscanf(line, "executable = %1023[^\n]", base);
        (void)sscanf(line, "home = %1023[^\n]", home);
    }
    fclose(file);
    const bool is_copy = path_is_within(python->interpreter, python->top);
    if (!is_copy) return true;
    return realpath(base, python->interpreter) || resolve(home, "python3", python->interpreter);
}

static void show(struct lent_reach *folders, const char *top, const char *name)
{
    char real[PATH_MAX];
    if (!resolve(top, name, real) || sandbox_shows(real, false)) return;
    if (snprintf(folders->paths[folders->count], SANDBOX_FOLDER_SIZE, "%s", real) < SANDBOX_FOLDER_SIZE)
        folders->count++;
}

bool lent_python_find(struct lent_python *python, const char *folder, char why[LENT_WHY_SIZE])
{
    char path[PATH_MAX];
    *python = (struct lent_python){0};
    const bool exists = !shown_folder_read(folder, path, &(bool){false}) && realpath(path, python->top);
    if (!exists || !resolve(python->top, "bin/python3", python->interpreter) || !read_settings(python)) {
        snprintf(why, LENT_WHY_SIZE, "--lend-python '%.200s' has no bin/python3: name an environment's folder", folder);
        text_mend(why);
        return false;
    }
    memcpy(path, python->interpreter, sizeof path);
    const char *prefix = dirname(dirname(path));
    show(&python->folders, python->top, "lib");
    show(&python->folders, prefix, "bin");
    show(&python->folders, prefix, "lib");
    show(&python->folders, prefix, "include");  // Triton compiles against Python.h
    return true;
}
