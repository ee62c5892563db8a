// What a hub lists, and names as people type them: whatever is chosen has a plain name and a hash, and fits its place.
#include <ctype.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/hub/listing.h"
#include "llm/tools/hub/name.h"

static void name(const uint8_t *data, size_t size)
{
    char word[256] = "hf:", called[HUB_SHORT_SIZE];
    struct hub_name n;
    if (size > sizeof word - 4) return;
    memcpy(word + 3, data, size);
    if (!hub_name_read(word, &n)) return;
    check(!strstr(n.repo, "..") || !strstr(n.repo, "/.."));
    hub_name_short(n.repo, called);
    check(called[0]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct hub_choice chosen;
    char why[HUB_WHY_SIZE] = "";
    json_error_t error;
    name(data, size);
    json_t *tree = json_loadb((const char *)data, size, 0, &error);
    if (!tree) return 0;
    if (hub_choose(tree, size & 1 ? "Q8_0" : "", size, &chosen, why)) {
        check(chosen.count > 0 && chosen.count <= HUB_FILES);
        for (uint32_t i = 0; i < chosen.count; i++) {
            const struct hub_file *f = &chosen.files[i];
            check(!i || chosen.folder || strcmp(f[-1].path, f->path) < 0);  // parts, in their order
            const char *slash = strchr(f->path, '/'), *last = slash ? slash + 1 : f->path;
            check(f->path[0] && f->path[0] != '.' && f->path[0] != '/' && *last && *last != '.' && !strchr(last, '/'));
            check(strspn(f->hash, "0123456789abcdef") == strlen(f->hash) && strlen(f->hash) >= 40);
        }
    } else {
        check(why[0]);
    }
    json_decref(tree);
    return 0;
}
