// Chat templates from anyone: whatever they do ends, and what they write is marked byte by byte.
#include "core/check.h"
#include "llm/model/config.h"
#include "llm/model/jinja/jinja.h"
#include "core/utf8.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static json_t *given;
    if (!given)
        given =
            json_pack("{s:[{s:s, s:s}, {s:s, s:s, s:[{s:{s:s, s:{s:i, s:f}}}]}], s:[{s:s, s:{s:s}}], s:b, s:n}",
                      "messages", "role", "user", "content", " H\xc3\xa9!\n", "role", "assistant", "content",
                      "<think>a</think>b", "tool_calls", "function", "name", "f", "arguments", "x", 1, "y", 2.5,
                      "tools", "type", "function", "function", "name", "f", "add_generation_prompt", 1, "documents");
    struct jinja *j;
    struct jinja_text out;
    char why[CONFIG_WHY_SIZE] = "";
    if (jinja_open(&j, (struct slice){data, size}, why)) {
        check(why[0]);
        return 0;
    }
    const struct jinja_values values = {.given = given, .now_s = 1};
    const enum core_err err = jinja_run(j, &values, &out, why);
    check(err ? why[0] != 0 : out.size == 0 || utf8_good((struct slice){out.text, out.size}) == out.size);
    for (size_t i = 0; i < out.size && !err; i++) check(out.marks[i] < 8);
    jinja_text_free(&out);
    jinja_close(j);
    return 0;
}
