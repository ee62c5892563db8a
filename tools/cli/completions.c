#include "tools/cli/completions.h"

#include <signal.h>
#include <string.h>

#include <jansson.h>

#include "client/control.h"
#include "tools/store/store_rows.h"

enum { PATIENCE_MS = 500, DIGITS = 8 };

// Destination, and prefix of the candidates.
struct offering {
    FILE *file;
    const char *begins;
};

// ---- what may stand where ----

// `verb`: of these commands alone, NULL: of all.
static const struct {
    const char *part, *verb, *kind;
} places[] = {
    {"RUN", NULL, "runs"},           {"RUN[@ROUND]", NULL, "runs"}, {"PEER", NULL, "peers"},
    {"ID", "runs", "runs"},          {"ID", "trace", "runs"},       {"ID", "generate", "runs"},
    {"ID", "invite", "invitations"}, {"HASH", "store", "objects"},  {"ID", "task", "tasks"},
    {"ID [PART]", "task", "tasks"},  {"ID..", "task", "tasks"},     {"PEER...", NULL, "peers"},
    {"[PEER]", NULL, "peers"},
};

static void add(char out[COMPLETIONS_SIZE], const char *kind)
{
    const size_t used = strlen(out);
    if (!strstr(out, kind)) snprintf(out + used, COMPLETIONS_SIZE - used, "%s%s", used ? "," : "", kind);
}

static const char *value_of(const struct command *command, const struct flag *flag)
{
    return flag ? flag->value : command->words;
}

void completions_of(const struct command *command, const struct flag *flag, char out[COMPLETIONS_SIZE])
{
    const char *at = value_of(command, flag);
    // A name is a model's, or one that is to be given.
    const bool model = strcmp(flag ? flag->name : command->verb, "model") == 0;
    out[0] = '\0';
    for (size_t length; at && *at; at += length + (at[length] == '|')) {
        length = strcspn(at, "|");
        if (model && length == 4 && strncmp(at, "NAME", length) == 0) add(out, "models");
        for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
            if (strlen(places[i].part) == length && strncmp(places[i].part, at, length) == 0 &&
                (!places[i].verb || strcmp(places[i].verb, command->verb) == 0))
                add(out, places[i].kind);
    }
    if (flag && model && strcmp(command->verb, "train") == 0) add(out, "presets");
}

bool completions_files(const struct command *command, const struct flag *flag)
{
    static const char *const files[] = {"FILE", "FOLDER", "DIR", "PATH"};
    const char *value = value_of(command, flag);
    for (size_t i = 0; value && i < sizeof files / sizeof files[0]; i++)
        if (strstr(value, files[i])) return true;
    return false;
}

// ---- what there is ----

// Nothing in it that a shell could take for more than letters.
static bool is_plain(const char *text)
{
    static const char *const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/+@-";
    return text && *text && *text != '-' && text[strspn(text, letters)] == '\0';
}

static void write_word(const struct offering *to, const char *word)
{
    if (is_plain(word) && strncmp(word, to->begins, strlen(to->begins)) == 0) fprintf(to->file, "%s\n", word);
}

static void write_name(const struct offering *to, const json_t *object)
{
    write_word(to, json_string_value(json_object_get(object, "name")));
}

static void write_digits(const struct offering *to, const json_t *object, const char *key)
{
    const char *hex = json_string_value(json_object_get(object, key));
    char digits[DIGITS + 1];
    snprintf(digits, sizeof digits, "%s", hex ? hex : "");
    write_word(to, digits);
}

static void write_run(const struct offering *to, const json_t *run)
{
    write_digits(to, run, "id");
    write_name(to, run);
}

static void write_invitation(const struct offering *to, const json_t *invitation)
{
    const char *state = json_string_value(json_object_get(invitation, "state"));
    if (state && strcmp(state, "open") == 0) write_digits(to, invitation, "id");
}

static void write_objects(const struct offering *to, const json_t *text)
{
    char line[STORE_ROW_SIZE], name[STORE_ROW_SIZE];
    const char *cells[STORE_CELLS], *rows = json_string_value(text);
    while (rows && (rows = store_row_next(rows, line, cells))) {
        snprintf(name, sizeof name, "%.*s", (int)strcspn(cells[STORE_NAME], "/"), cells[STORE_NAME]);
        write_word(to, strcmp(name, "-") == 0 ? cells[STORE_OBJECT] : name);
    }
}

static const struct kind {
    const char *name, *request, *list;  // the request, and the place of the names in its answers: a list, or rows
    void (*write)(const struct offering *to, const json_t *item);
} kinds_known[] = {
    {"runs", "{\"verb\":\"runs\"}", "runs", write_run},
    {"peers", "{\"verb\":\"peers\"}", "peers", write_name},
    {"models", "{\"verb\":\"models\"}", "models", write_name},
    {"objects", "{\"verb\":\"store_ls\",\"rows\":true}", "rows", write_objects},
    {"invitations", "{\"verb\":\"invite\",\"action\":\"ls\"}", "invitations", write_invitation},
    {"tasks", "{\"verb\":\"task_ls\"}", "tasks", write_run},
    {"presets", NULL, NULL, NULL},
};

static void write_kind(const struct offering *to, const char *home, const struct kind *kind)
{
    struct control_client c = {.fd = -1};
    const char *line;
    if (!kind->request) {
        write_word(to, "small");
        write_word(to, "baby");
        return;
    }
    if (control_connect(&c, home)) return;
    bool more = control_request(&c, kind->request) == CORE_ERR_OK;
    while (more && control_next_line(&c, PATIENCE_MS, &line) == CORE_ERR_OK) {
        json_t *answer = json_loads(line, 0, NULL), *found = json_object_get(answer, kind->list);
        const json_t *item;
        size_t i;
        if (json_is_string(found)) kind->write(to, found);
        json_array_foreach(found, i, item) kind->write(to, item);
        more = answer && !json_object_get(answer, "exit");
        json_decref(answer);
    }
    control_close(&c);
}

bool completions_write(FILE *file, const char *home, const char *kinds, const char *begins)
{
    const struct offering to = {file, begins};
    signal(SIGPIPE, SIG_IGN);
    for (size_t length; *kinds; kinds += length + (kinds[length] == ',')) {
        length = strcspn(kinds, ",");
        const struct kind *found = NULL;
        for (size_t i = 0; i < sizeof kinds_known / sizeof kinds_known[0]; i++)
            if (strlen(kinds_known[i].name) == length && strncmp(kinds_known[i].name, kinds, length) == 0)
                found = &kinds_known[i];
        if (!found) return false;
        write_kind(&to, home, found);
    }
    return true;
}
