#include "llm/model/files/error_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "llm/model/config.h"

enum core_err error_text_say(char *why, enum core_err err, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(why, CONFIG_WHY_SIZE, format, list);
    va_end(list);
    return err;
}

struct error_text_name error_text_name(struct slice name)
{
    struct error_text_name out = {{0}};
    const size_t room = sizeof out.text - 4;
    const size_t size = name.size < room ? name.size : room;
    for (size_t i = 0; i < size; i++)
        out.text[i] = (char)(name.data[i] >= 0x20 && name.data[i] < 0x7f ? name.data[i] : '?');
    if (size < name.size) memcpy(out.text + size, "...", 3);
    return out;
}
