#include "node/lent_python.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/path.h"
#include "core/text.h"
#include "node/folder_glob.h"
#include "node/sandbox/shown.h"

// The shown folders. A mere prefix may be ~/.local, whose `share` is private. Triton compiles against Python.h, and
// conda keeps CUDA in `targets` and `nvvm`, and its compilers' files in the last three.
static const char *const shown_folders[] = {
    [LENT_PYTHON_PREFIX] = "{bin,lib,lib64,include}",
    [LENT_PYTHON_VENV] = "{bin,lib,lib64,include,share}",
    [LENT_PYTHON_CONDA] =
        "{bin,lib,lib64,include,share,sbin,ssl,targets,nvvm,amdgcn,libexec,compiler_compat,*-linux-gnu}"};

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
    python->kind = LENT_PYTHON_VENV;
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

static enum lent_python_kind kind_of_prefix(const char *prefix)
{
    char path[PATH_MAX];
    return resolve(prefix, "conda-meta", path) ? LENT_PYTHON_CONDA : LENT_PYTHON_PREFIX;
}

static void show(struct lent_reach *folders, const char *top, enum lent_python_kind kind)
{
    char real[PATH_MAX];
    glob_t found;
    (void)folder_glob(top, shown_folders[kind], &found);
    for (size_t i = 0; i < found.gl_pathc && folders->count < SANDBOX_FOLDERS_MAX; i++) {
        const char *path = found.gl_pathv[i];
        if (!realpath(path, real) || (sandbox_shows(path, false) && sandbox_shows(real, false))) continue;
        if (snprintf(folders->paths[folders->count], SANDBOX_FOLDER_SIZE, "%s", path) < SANDBOX_FOLDER_SIZE)
            folders->count++;
    }
    globfree(&found);
}

// The folder above the interpreter's `bin`.
static const char *base_of(const struct lent_python *python, char path[PATH_MAX])
{
    memcpy(path, python->interpreter, PATH_MAX);
    return dirname(dirname(path));
}

bool lent_python_find(struct lent_python *python, const char *folder, char why[LENT_WHY_SIZE])
{
    char path[PATH_MAX];
    *python = (struct lent_python){0};
    const bool exists =
        !shown_folder_read(folder, python->named, &(bool){false}) && realpath(python->named, python->top);
    if (exists) python->kind = kind_of_prefix(python->top);
    if (!exists || !resolve(python->top, "bin/python3", python->interpreter) || !read_settings(python)) {
        snprintf(why, LENT_WHY_SIZE, "--lend-python '%.200s' has no bin/python3: name an environment's folder", folder);
        text_mend(why);
        return false;
    }
    const char *base = base_of(python, path);
    show(&python->folders, python->top, python->kind);
    if (strcmp(base, python->top) != 0) show(&python->folders, base, kind_of_prefix(base));
    return true;
}

static bool has_torch(const char *prefix)
{
    glob_t found;
    const bool has = folder_glob(prefix, "{,local/}lib{,64}/python3*/*-packages/torch/__init__.py", &found);
    globfree(&found);
    return has;
}

bool lent_python_has_torch(const struct lent_python *python)
{
    char path[PATH_MAX];
    return has_torch(python->top) || (!python->is_isolated && has_torch(base_of(python, path)));
}

bool lent_python_overlaps(const struct lent_python *python, const char *folder)
{
    char real[PATH_MAX], shown[PATH_MAX];
    if (!realpath(folder, real)) return false;
    for (size_t i = 0; i < python->folders.count; i++)
        if (realpath(python->folders.paths[i], shown) && (path_is_within(shown, real) || path_is_within(real, shown)))
            return true;
    return path_is_within(python->named, folder) || path_is_within(python->named, real) ||
           path_is_within(python->top, real) || path_is_within(python->interpreter, real);
}

// Owners add tokens to the scripts that activate it, of which editors leave copies, and to Jupyter's kernel.json.
void lent_python_find_private(const struct lent_python *python, glob_t *found)
{
    static const char pattern[] = "{bin/{,.,#}{,pre,post}{,de}[aA]ctivate*,share/jupyter,ssl/private}";
    char path[PATH_MAX];
    const char *base = base_of(python, path);
    (void)folder_glob(python->top, pattern, found);
    if (strcmp(base, python->top) != 0) (void)folder_glob_append(base, pattern, found);
}
