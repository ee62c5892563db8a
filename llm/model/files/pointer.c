#include "llm/model/files/pointer.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"

enum { POINTER_MOST = 1024 };  // the specification's limit

bool pointer_told(struct slice file, const char *name, char *why)
{
    static const char begin[] = "version https://git-lfs.github.com/spec/", size[] = "\nsize ";
    char text[POINTER_MOST + 1];
    if (file.size < sizeof begin - 1 || file.size > POINTER_MOST || memcmp(file.data, begin, sizeof begin - 1) != 0)
        return false;
    memcpy(text, file.data, file.size);
    text[file.size] = 0;
    const char *found = strstr(text, size);
    const double bytes = found ? strtod(found + sizeof size - 1, NULL) : 0;
    error_text_say(why, CORE_ERR_UNSUPPORTED,
                   "%s is a git LFS pointer to a file of %.1f MB; run 'git lfs pull' in its clone", name, bytes / 1e6);
    return true;
}
