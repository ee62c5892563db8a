#include "llm/model/files/part_name.h"

#include <stdlib.h>
#include <string.h>

size_t part_name(const char *name, uint32_t *number, uint32_t *count)
{
    static const char form[] = "-#####-of-#####.gguf";
    enum { FORM = sizeof form - 1, COUNT = sizeof "-#####-of-" - 1 };
    const size_t size = strlen(name), at = size > FORM ? size - FORM : 0;
    for (size_t i = 0; at && i < FORM; i++)
        if (form[i] == '#' ? name[at + i] < '0' || name[at + i] > '9' : name[at + i] != form[i]) return 0;
    if (!at) return 0;
    *number = (uint32_t)strtoul(name + at + 1, NULL, 10);
    *count = (uint32_t)strtoul(name + at + COUNT, NULL, 10);
    return *number >= 1 && *number <= *count && *count <= PART_COUNT_MAX ? at : 0;
}
