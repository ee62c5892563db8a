#include "llm/tools/data/form.h"

#include <string.h>
#include <strings.h>

#include "llm/tools/data/json_lines.h"
#include "llm/tools/data/page.h"
#include "llm/tools/data/whatsapp.h"

bool form_named(const char *name, const char *ending)
{
    const char *last = strrchr(name, '.');
    const bool packed = last && (strcasecmp(last, ".gz") == 0 || strcasecmp(last, ".zst") == 0);
    const size_t size = packed ? (size_t)(last - name) : strlen(name), wanted = strlen(ending);
    return size >= wanted && strncasecmp(name + size - wanted, ending, wanted) == 0;
}

// Whether a list of objects or lists follows the word somewhere.
static bool has_list(struct slice text, const char *word)
{
    for (const uint8_t *at; (at = memmem(text.data, text.size, word, strlen(word))) != NULL;) {
        text = (struct slice){at + strlen(word), text.size - (size_t)(at - text.data) - strlen(word)};
        size_t next = 0, open = 0;
        for (; next < text.size && text.data[next] && strchr(" \t\r\n:[", text.data[next]); next++)
            open += text.data[next] == '[';
        if (open > 1 || (open && next < text.size && text.data[next] == '{')) return true;
    }
    return false;
}

// One object over several lines, as programs export it; or entries, each a line, in a file that is called .json.
static enum form form_of_object(struct slice text, bool records)
{
    static const char *const names[] = {"\"messages\"", "\"conversations\"", "\"personal_information\"",
                                        "\"text\"",     "\"output\"",        "\"completion\"",
                                        "\"response\"", "\"answer\""};
    struct slice rest = text;
    const bool lines = text_ends(label_trimmed(text_next_line(&rest)), "}") || !rest.data;
    const bool alone = !lines || !text_holds(text, "\n{");  // the file is one object
    if (records && alone && !text_holds(text, "\"messages\"") &&
        (has_list(text, "\"data\"") || has_list(text, "\"examples\"") || has_list(text, "\"train\"") ||
         has_list(text, "\"test\"")))
        return FORM_LIST;
    for (size_t i = 0; i < (lines ? sizeof names / sizeof *names : 3); i++)
        if (text_holds(text, names[i])) return lines ? FORM_LINES : FORM_LIST;
    return !records ? FORM_TEXT : lines ? FORM_LINES : has_list(text, "\":") ? FORM_LIST : FORM_TEXT;
}

enum form form_of(const char *name, struct slice head, bool earlier)
{
    const struct slice text = label_trimmed(head);
    const bool lines = form_named(name, ".jsonl") || form_named(name, ".ndjson");
    if (text_begins(text, "[") &&
        (lines || form_named(name, ".json") || text_begins(label_trimmed(text_from(text, 1)), "{")))
        return FORM_LIST;
    if (lines || json_line_begins(text)) return FORM_LINES;
    if (text_begins(text, "{"))
        return form_of_object(text, !earlier && (form_named(name, ".json") || text_holds(text, "}\n{\"")));
    if (form_named(name, ".html") || form_named(name, ".htm") || page_begins(text)) return FORM_PAGE;
    return whatsapp_begins(text) ? FORM_WHATSAPP : FORM_TEXT;
}

const char *form_name(enum form form, bool many)
{
    static const char *const names[FORMS][2] = {
        [FORM_LINES] = {"a file of JSON lines", "files of JSON lines"},
        [FORM_LIST] = {"a file of JSON", "files of JSON"},
        [FORM_WHATSAPP] = {"a WhatsApp chat", "WhatsApp chats"},
        [FORM_TABLE] = {"a table", "tables"},
        [FORM_LABELLED] = {"questions and answers", "texts of questions and answers"},
        [FORM_SHEET] = {"a spreadsheet", "spreadsheets"},
        [FORM_PARQUET] = {"Parquet", "files of Parquet"},
        [FORM_PAGE] = {"HTML", "pages of HTML"},
        [FORM_TELEGRAM] = {"a Telegram export", "Telegram exports"},
    };
    return names[form][many];
}
