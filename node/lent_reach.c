#include "node/lent_reach.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/text.h"
#include "node/home/home.h"
#include "node/node.h"
#include "node/sandbox/shown.h"

// Half of a sandbox's hidden paths are left for a lent Python.
enum { FILES_MAX = SANDBOX_HIDDEN_MAX / 2 - 1, LIST_BYTES = FILES_MAX * PATH_MAX };
_Static_assert((int)NODE_LEND_FOLDERS_MAX <= (int)SANDBOX_FOLDERS_MAX, "each lent folder is shown");

static const char list_name[] = "hidden";

static bool refuse(char why[LENT_WHY_SIZE], const char *folder, const char *wrong)
{
    snprintf(why, LENT_WHY_SIZE, "--lend-folder '%.200s' %s", folder, wrong);
    text_mend(why);
    return false;
}

bool lent_reach_read(struct lent_reach *lent, const struct node_options *o, char why[LENT_WHY_SIZE])
{
    lent->network = o->lends_network;
    for (lent->count = 0; lent->count < o->lend_folder_count; lent->count++) {
        const char *text = o->lend_folders[lent->count];
        const char *wrong = shown_folder_read(text, lent->paths[lent->count], &lent->writable[lent->count]);
        if (wrong) return refuse(why, text, wrong);
    }
    char path[SANDBOX_FOLDER_SIZE];
    const char *wrong = o->lend_python ? shown_folder_read(o->lend_python, path, &(bool){false}) : NULL;
    if (!wrong) return true;
    snprintf(why, LENT_WHY_SIZE, "--lend-python '%.200s' %s", o->lend_python, wrong);
    text_mend(why);
    return false;
}

bool lent_reach_check(const struct node_options *o, char why[LENT_WHY_SIZE])
{
    struct lent_reach lent;
    struct sandbox_reach reach;
    char *text = NULL;
    if (!lent_reach_read(&lent, o, why)) return false;
    // Without a plan no sandbox starts either.
    struct shown *shown = lent.count && !lent_reach_show(&lent, o->home, &reach, &text) ? shown_plan(&reach) : NULL;
    bool fits = true;
    for (size_t i = 0; shown && fits && i < lent.count; i++)
        if (shown->folders[i].verdict == SHOWN_REFUSED) fits = refuse(why, lent.paths[i], shown->folders[i].why);
    shown_free(shown);
    free(text);
    return fits;
}

bool lent_reach_keeps(const struct lent_reach *now, const struct lent_reach *before)
{
    for (size_t i = 0; i < before->count; i++) {
        bool kept = false;
        for (size_t k = 0; k < now->count; k++)
            kept |= strcmp(now->paths[k], before->paths[i]) == 0 && now->writable[k] >= before->writable[i];
        if (!kept) return false;
    }
    return now->network || !before->network;
}

// Splits HOME/hidden into `files`, which point into `*text`.
static enum core_err read_list(const struct home *home, char **text, const char *files[FILES_MAX], size_t *count)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    const enum core_err err = home_read(home, list_name, LIST_BYTES, &bytes, &size);
    *count = 0;
    *text = err ? NULL : strndup((const char *)bytes, size);
    free(bytes);
    if (err) return err == CORE_ERR_NOT_FOUND ? CORE_ERR_OK : err;
    for (char *rest = *text, *line; *count < FILES_MAX && (line = strsep(&rest, "\n"));)
        if (line[0] == '/') files[(*count)++] = line;
    return *text ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

enum core_err lent_reach_show(const struct lent_reach *lent, const char *home_path, struct sandbox_reach *out,
                              char **text)
{
    struct home home = {.lock = -1};
    snprintf(home.path, sizeof home.path, "%s", home_path);
    *out = (struct sandbox_reach){.folder_count = lent->count};
    for (size_t i = 0; i < lent->count; i++)
        out->folders[i] = (struct sandbox_folder){.path = lent->paths[i], .lent_writable = lent->writable[i]};
    const enum core_err err = read_list(&home, text, out->hidden, &out->hidden_count);
    out->hidden[out->hidden_count++] = home_path;
    return err;
}

enum core_err lent_reach_hide(const char *home_path, const char *file)
{
    struct home home = {.lock = -1};
    struct slice lines[2 * FILES_MAX];
    const char *files[FILES_MAX + 1];
    char here[PATH_MAX] = "", whole[2 * PATH_MAX], *text;
    size_t count, used = 0;
    if (file[0] != '/' && !getcwd(here, sizeof here)) return CORE_ERR_IO;
    snprintf(whole, sizeof whole, "%s%s%s", here, here[0] ? "/" : "", file);
    snprintf(home.path, sizeof home.path, "%s", home_path);
    enum core_err err = read_list(&home, &text, files, &count);
    bool known = false;
    for (size_t i = 0; i < count; i++) known |= strcmp(files[i], whole) == 0;
    files[count++] = whole;
    for (size_t i = count > FILES_MAX; i < count; i++) {  // the oldest one makes room
        lines[used++] = (struct slice){(const uint8_t *)files[i], strlen(files[i])};
        lines[used++] = (struct slice){(const uint8_t *)"\n", 1};
    }
    if (!err && !known) err = home_write_parts(&home, list_name, lines, used);
    free(text);
    return err;
}
