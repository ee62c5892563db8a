#include "tools/store/sent_folder.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/sent_links.h"
#include "tools/cli/call.h"
#include "tools/store/secrets.h"

static bool is_named(const struct sent_folder *f, const char *path)
{
    struct stat found, named;
    if (!f->also_sent || stat(path, &found)) return false;
    for (const char *const *other = f->also_sent; *other; other++)
        if (stat(*other, &named) == 0 && named.st_dev == found.st_dev && named.st_ino == found.st_ino) return true;
    return false;
}

bool sent_folder_allows_link(const struct sent_folder *folder, const char *link)
{
    char shown[PATH_MAX];
    const char *refusal = mycel_link_refuse(link, folder->path, folder->also_sent);
    if (!refusal) return true;
    snprintf(shown, sizeof shown, "%s", link);
    output_line(shown);
    output_error(&folder->call->out, "REFUSED", "'%s' %s", shown, refusal);
    return false;
}

enum pack_choice sent_folder_choose(void *folder, const char *inside)
{
    const struct sent_folder *f = folder;
    char path[2 * PATH_MAX];
    struct stat st;
    const bool has_slash = f->path[strlen(f->path) - 1] == '/';
    snprintf(path, sizeof path, "%s%s%s", f->path, has_slash ? "" : "/", inside);
    if (secrets_has(path) && !is_named(f, path)) {
        (void)secrets_leave_out(path);
        if (f->withheld) f->withheld(f->context, path, inside);
        return PACK_SKIP;
    }
    const bool is_link = lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
    return !is_link || sent_folder_allows_link(f, path) ? PACK_TAKE : PACK_STOP;
}

int sent_folder_list(struct sent_folder *folder, struct pack *pack)
{
    const struct output *out = &folder->call->out;
    char trouble[256];
    const enum core_err err = pack_list_filtered(pack, folder->path, sent_folder_choose, folder, trouble);
    if (err == CORE_ERR_INTERRUPTED) return core_error_exit(CORE_ERR_REFUSED);
    if (err) {
        output_safe(trouble);
        output_error(out, core_error_name(err), "'%s' cannot be read: %s", trouble[0] ? trouble : folder->path,
                     err == CORE_ERR_REFUSED ? "permission denied" : core_error_text(err));
        return core_error_exit(err);
    }
    if (pack->left_out) {
        output_safe(pack->first_left);
        output_note(out, "Left out: %zu that %s, such as %s", pack->left_out,
                    pack->left_out == 1 ? "isn't a regular file" : "aren't regular files", pack->first_left);
    }
    return 0;
}
