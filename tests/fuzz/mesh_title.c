// Any name that a charter may have, as Punycode. Its title is the name itself, or text that has this name.
#include <string.h>

#include "core/check.h"
#include "mesh/identity/mesh_title.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char name[CHARTER_NAME_MAX + 1] = "xn--", title[MESH_TITLE_SIZE], again[CHARTER_NAME_MAX + 1];
    const size_t lead = strlen(name);
    if (size > CHARTER_NAME_MAX - lead) return 0;
    if (size) memcpy(name + lead, data, size);
    if (!charter_name_valid(name)) return 0;
    mesh_title_decode(name, title);
    check(strcmp(title, name) == 0 || (mesh_title_encode(title, again) && strcmp(again, name) == 0));
    return 0;
}
