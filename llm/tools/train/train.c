// train: this process reads the texts, with the caller's permissions, and passes them to the daemon.
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/bytes.h"
#include "core/check.h"
#include "core/file.h"
#include "llm/model/config.h"
#include "llm/model/files/pointer.h"
#include "llm/model/text/documents.h"
#include "node/sandbox/folder.h"
#include "llm/tools/data/data.h"
#include "tools/cli/input.h"
#include "llm/tools/serve/model_lookup.h"
#include "tools/look/follow.h"
#include "tools/cli/name_resolution.h"
#include "llm/tools/train/test_questions.h"
#include "tools/public_plan_text.h"
#include "llm/tools/train/tokenizer_file.h"
#include "llm/tools/train/train_data.h"
#include "llm/tools/verbs.h"
#include "tools/text/converter.h"
#include "llm/tools/wrong_work_flag.h"

enum { MODEL_FILE_MAX = 16 << 10 };

struct order {
    int file;                 // texts of --data, --held-out and --test, concatenated in an unnamed file; -1: none
    bool language;            // for a model of tokens: the daemon makes tokens of documents
    struct writer tokenizer;  // of a new model, as a GGUF file; it ends `file`
    struct train_data data;
    json_t *request;
    json_t *files;  // names and sizes of what was read for --data
    json_t *rest;   // size of the last of them, if it stands for many; NULL: each has its own name
    uint64_t files_end;
    size_t names_bytes;
};

static json_t *text_of_name(const char *name);

enum { NAMES_MOST = CONTROL_REQUEST_LIMIT / 2, FILE_BYTES = 40 /* of JSON around a name */ };

// A request has little room, so the last of very many files share a name.
static void add_file(void *context, const char *path, uint64_t end)
{
    struct order *order = context;
    const char *slash = strrchr(path, '/'), *name = slash && slash[1] ? slash + 1 : path;
    const json_int_t bytes = (json_int_t)(end - order->files_end);
    if (bytes == 0) return;  // it has no text
    order->files_end = end;
    if (order->rest) {
        check(json_integer_set(order->rest, json_integer_value(order->rest) + bytes) == 0);
        return;
    }
    order->names_bytes += strlen(name) + FILE_BYTES;
    const bool fits = order->names_bytes <= NAMES_MOST && json_array_size(order->files) + 1 < DOCUMENT_FILES_MAX;
    json_t *size = json_integer(bytes);
    if (!fits) order->rest = size;
    check(json_array_append_new(order->files, json_pack("{s:o, s:o}", "name", text_of_name(fits ? name : "more files"),
                                                        "bytes", size)) == 0);
}

// A seed alone promises the rows of earlier releases.
static bool reads_as_earlier(const struct call *call)
{
    return args_has(&call->args, "seed") && !args_has(&call->args, "keep-defaults");
}

static void put(json_t *request, const char *key, json_t *value)
{
    check(json_object_set_new(request, key, value) == 0);
}

static int read_data(struct call *call, struct order *order, const char *const *paths, size_t count, const char *what)
{
    struct data_summary summary;
    const struct data_order data = {.paths = paths,
                                    .count = count,
                                    .raw = args_has(&call->args, "raw"),
                                    .args = &call->args,
                                    .earlier = reads_as_earlier(call),
                                    .bytes = !order->language,
                                    .what = what,
                                    .read = order->files ? add_file : NULL,
                                    .context = order};
    const int status = data_read(call, &data, &order->file, &summary);
    if (status) return status;
    if (summary.outdated) put(order->request, "earlier_fields", json_true());
    output_note(&call->out, "%s", summary.text);
    return 0;
}

// A file's name as text, with '?' for invalid UTF-8.
static json_t *text_of_name(const char *name)
{
    json_t *text = json_string(name);
    if (text) return text;
    char plain[256];
    size_t size = 0;
    for (; name[size] && size < sizeof plain - 1; size++) plain[size] = (signed char)name[size] < 0 ? '?' : name[size];
    return json_stringn(plain, size);
}

// The daemon reads the lines again, and answers for their errors. Takes `text`.
static int set_model_text(struct call *call, struct order *order, const char *name, json_t *text)
{
    struct model_config config;
    char tokenizer[CONFIG_LINE_SIZE];
    char why[CONFIG_WHY_SIZE];
    put(order->request, "model_text", text);
    if (config_parse(json_string_value(text), json_string_length(text), &config, tokenizer, why) || !tokenizer[0])
        return 0;
    order->language = true;
    return tokenizer_file_read(call, tokenizer, name, &order->tokenizer);
}

static int set_model_file(struct call *call, struct order *order, const char *name)
{
    const struct output *out = &call->out;
    char text[MODEL_FILE_MAX + 1];
    const int file = input_open(name);
    ssize_t size = file < 0 ? -1 : read(file, text, sizeof text);
    const enum core_err err = core_error_from_errno(errno);
    if (size < 0 && errno == EISDIR)
        output_error(out, core_error_name(err), "%s is a folder; add a model first: mycel model add %s --name NAME",
                     name, name);
    else if (size < 0)
        output_error(out, core_error_name(err), "cannot read the model %s: %s; --model names a text file", name,
                     strerror(errno));
    if (file >= 0) close(file);
    if (size < 0) return core_error_exit(err);
    if (size == 0) {
        output_error(out, "TOO_SHORT", "the model %s is empty; name a file with text in it", name);
        return core_error_exit(CORE_ERR_TOO_SHORT);
    }
    char why[CONFIG_WHY_SIZE];
    if (pointer_told((struct slice){(const uint8_t *)text, (size_t)size}, name, why)) {
        output_error(out, "UNSUPPORTED", "%s", why);
        return core_error_exit(CORE_ERR_UNSUPPORTED);
    }
    if (size > 4 && memcmp(text, "GGUF", 4) == 0) {
        output_error(out, "USAGE", "%s is a language model; add it first: mycel model add %s --name NAME", name, name);
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (size > MODEL_FILE_MAX) {
        output_error(out, "TOO_LARGE", "the model %s is over %d kB; a model file holds lines of key = value", name,
                     MODEL_FILE_MAX >> 10);
        return core_error_exit(CORE_ERR_TOO_LARGE);
    }
    size_t settled = (size_t)size;
    if (!converter_settle(text, &settled, MODEL_FILE_MAX)) {
        output_error(out, "UNSUPPORTED", "the model %s is " CONVERTER_MISSING, name, "UTF-16");
        return core_error_exit(CORE_ERR_UNSUPPORTED);
    }
    json_t *string = json_stringn(text, settled);
    if (!string) {
        output_error(out, "MALFORMED", "the model %s isn't UTF-8 text; a model file holds lines of key = value", name);
        return core_error_exit(CORE_ERR_MALFORMED);
    }
    return set_model_text(call, order, name, string);
}

// A text file, so that it may describe a model. Folders and language models are brought in under a name first.
static bool is_model_file(const char *path)
{
    char head[4];
    struct stat st;
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file < 0) return access(path, F_OK) == 0 && stat(path, &st) == 0 && !S_ISDIR(st.st_mode);
    const bool fits = fstat(file, &st) == 0 && !S_ISDIR(st.st_mode) &&
                      (!S_ISREG(st.st_mode) || pread(file, head, sizeof head, 0) < (ssize_t)sizeof head ||
                       memcmp(head, "GGUF", sizeof head) != 0);
    close(file);
    return fits;
}

static bool is_model(struct call *call, const char *name)
{
    json_t *known = client_ask_quietly(call->home, "model_show", json_pack("{s:o}", "name", text_of_name(name)),
                                       CLIENT_PATIENCE_MS);
    const bool is = known != NULL;
    json_decref(known);
    return is;
}

// --model names a preset, a model that exists, or a file that describes one.
static int set_model(struct call *call, struct order *order)
{
    const char *word = args_text(&call->args, "model", "small"), *model;
    char name[NAME_RESOLUTION_NAME_SIZE];
    if (strcmp(word, "small") == 0 || strcmp(word, "baby") == 0) {
        put(order->request, "model", json_string(word));
        return 0;
    }
    if (input_is_standard(word)) return set_model_file(call, order, word);
    const bool known = name_resolution_name(word, name) && is_model(call, name);
    const enum name_resolution meant =
        name_resolution_of(word, (struct name_resolution_found){.file = is_model_file(word), .name = known});
    if (meant == NAME_RESOLUTION_BOTH)
        return name_resolution_refuse(call, word, "a file", "a model of 'mycel model ls'");
    if (meant == NAME_RESOLUTION_FILE) return set_model_file(call, order, word);
    if (!known && config_preset(word)) return set_model_text(call, order, "", json_sprintf("preset = %s", word));
    const int status = store_lookup_model(call, name, false, &model);
    if (status) return status;
    order->language = known || is_model(call, model);
    if (!order->language && meant == NAME_RESOLUTION_NOTHING && (strpbrk(word, "./") || access(word, F_OK) == 0))
        return set_model_file(call, order, word);
    put(order->request, "model", text_of_name(model));
    return 0;
}

// Whether the run that this one goes on from teaches a model that exists.
static int look_at_source(struct call *call, struct order *order)
{
    json_t *answer, *run = json_object_get(order->request, "from");
    const int status = client_ask(call, "runs_show", json_pack("{s:O}", "run", run), CLIENT_PATIENCE_MS, &answer);
    order->language = json_is_string(json_object_get(answer, "base"));
    json_decref(answer);
    return status;
}

// RUN or RUN@ROUND.
static void set_from(json_t *request, const char *text)
{
    const char *at = strrchr(text, '@');
    const bool round = at && at > text && at[1] && strspn(at + 1, "0123456789") == strlen(at + 1) && strlen(at) < 18;
    put(request, "from", json_stringn(text, round ? (size_t)(at - text) : strlen(text)));
    if (round) put(request, "from_round", json_integer(strtoll(at + 1, NULL, 10)));
}

// Numeric flags, as fields of the daemon's request.
static int set_numbers(struct call *call, json_t *request)
{
    static const struct {
        const char *flag, *field;
        bool seconds;
    } numbers[] = {{"rounds", "rounds", false},      {"inner-steps", "inner_steps", false},
                   {"seed", "seed", false},          {"for", "for_s", true},
                   {"deadline", "deadline_s", true}, {"lora", "lora", false},
                   {"context", "context", false},    {"batch", "batch", false},
                   {"audits", "audits", false},      {"weight", "weight", false},
                   {"epochs", "epochs", false},      {"honest", "honest", false}};
    const struct args *args = &call->args;
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        if (!args_has(args, numbers[i].flag)) continue;
        uint64_t value =
            numbers[i].seconds ? args_seconds(args, numbers[i].flag, 0) : args_number(args, numbers[i].flag, 0);
        if (value > INT64_MAX) {
            output_error(&call->out, "USAGE", "--%s %s is too large", numbers[i].flag,
                         args_text(args, numbers[i].flag, ""));
            return core_error_exit(CORE_ERR_USAGE);
        }
        put(request, numbers[i].field, json_integer((json_int_t)value));
    }
    if (args_has(args, "no-general")) put(request, "general", json_false());
    if (args_has(args, "keep-defaults")) put(request, "keep_defaults", json_true());
    if (follow_shows_bar(&call->out)) put(request, "progress", json_true());
    if (args_has(args, "full")) put(request, "full", json_true());
    if (args_has(args, "half")) put(request, "half", json_true());
    if (args_has(args, "no-search")) put(request, "no_search", json_true());
    if (args_has(args, "rate")) put(request, "inner_rate", json_real(args_real(args, "rate", 0)));
    if (args_has(args, "alpha")) put(request, "alpha", json_real(args_real(args, "alpha", 0)));
    if (args_has(args, "targets")) put(request, "targets", json_string(args_text(args, "targets", "")));
    if (args_has(args, "profile")) put(request, "profile", json_string(args_text(args, "profile", "")));
    if (args_has(args, "dry-run")) put(request, "dry_run", json_true());
    static const char *const texts[][2] = {{"optimizer", "optimizer"},
                                           {"name", "name"},
                                           {"source", "source"},
                                           {"licence", "licence"},
                                           {"brought-by", "brought_by"}};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (args_has(args, texts[i][0])) put(request, texts[i][1], text_of_name(args_text(args, texts[i][0], "")));
    json_t *asks = json_array();
    const char *question;
    for (size_t i = 0; (question = args_nth(args, "ask", i)); i++) json_array_append_new(asks, text_of_name(question));
    put(request, "ask", asks);
    put(request, "detach", json_boolean(args_has(args, "detach")));
    put(request, "propose", json_boolean(args_has(args, "propose")));
    return 0;
}

// Flags that exclude each other.
static int refuse(struct call *call, const struct order *order)
{
    const struct args *args = &call->args;
    const bool data = args_has(args, "data");
    const char *why = NULL;
    if (!data && !args_has(args, "from"))
        why = "'train' needs a text to train on: --data FILE";
    else if (args_has(args, "for") && args_has(args, "rounds"))
        why = "--for and --rounds are mutually exclusive; give one of them";
    else if (args_has(args, "keep-defaults") && !args_has(args, "seed"))
        why = "--keep-defaults goes with --seed; a run without a seed has the defaults anyway";
    else if (args_has(args, "full") &&
             (args_has(args, "lora") || args_has(args, "half") || args_has(args, "alpha") || args_has(args, "targets")))
        why = "--full trains the whole model; --lora, --half, --alpha and --targets are for an adapter";
    else if (args_number(args, "audits", 0) > 100)
        why = "--audits must be 0 to 100 percent";
    else if ((!data || train_data_whole(&order->data)) && args_has(args, "held-out"))
        why = "--held-out goes with a file; a data set has its held-out part already";
    else if (args_has(args, "test") && args_has(args, "propose"))
        why = "--test and --propose are mutually exclusive; score the finished run with 'mycel score' in a task";
    if (!why) return 0;
    output_error(&call->out, "USAGE", "%s", why);
    return core_error_exit(CORE_ERR_USAGE);
}

static int set_files(struct call *call, struct order *order, const char *const *paths, size_t count)
{
    const char *held_out = args_text(&call->args, "held-out", NULL);
    struct stat st;
    if (order->language) order->files = json_array();
    int status = read_data(call, order, paths, count, "data");
    if (order->files) put(order->request, "files", order->files);
    order->files = NULL;
    if (!status && held_out) {
        check(fstat(order->file, &st) == 0);
        put(order->request, "held_out_from", json_integer((json_int_t)st.st_size));
        status = read_data(call, order, &held_out, 1, "held-out text");
    }
    if (status) return status;
    put(order->request, "plain", json_boolean(!order->language));
    const bool tested = held_out || args_has(&call->args, "test");
    json_t *tests = order->language && !tested && !order->tokenizer.size ? test_questions_ask(call, order->file) : NULL;
    if (tests) put(order->request, "tests", tests);
    const char *slash = strrchr(paths[0], '/');
    put(order->request, "data_name",
        text_of_name(input_is_standard(paths[0]) ? "standard input"
                     : slash && slash[1]         ? slash + 1
                                                 : paths[0]));
    return 0;
}

static int set_paths(struct call *call, struct order *order)
{
    const char *paths[ARGS_SET_MAX];
    size_t count = 0;
    while ((paths[count] = args_nth(&call->args, "data", count))) count++;
    return set_files(call, order, paths, count);
}

// A file or folder that the mesh's store calls so, fetched into a folder of its own.
static int set_kept(struct call *call, struct order *order)
{
    char folder[] = "/var/tmp/mycel-data-XXXXXX", path[sizeof folder + NAME_RESOLUTION_NAME_SIZE];
    const char *one = path, *slash = strrchr(order->data.name, '/');
    json_t *answer = NULL;
    if (!mkdtemp(folder)) {
        output_error(&call->out, "IO", "cannot make a folder in /var/tmp: %s", strerror(errno));
        return core_error_exit(CORE_ERR_IO);
    }
    snprintf(path, sizeof path, "%s/%s", folder, slash ? slash + 1 : order->data.name);
    int status = store_fetch(call, order->data.name, path, &answer);
    if (!status) status = set_files(call, order, &one, 1);
    json_decref(answer);
    folder_remove(folder);
    return status;
}

static int set_data(struct call *call, struct order *order)
{
    const struct train_data *data = &order->data;
    if (data->from == TRAIN_FROM_FILES) return set_paths(call, order);
    if (data->from == TRAIN_FROM_STORE) return set_kept(call, order);
    put(order->request, "data", text_of_name(data->set));
    if (data->from != TRAIN_FROM_HASH) put(order->request, "data_name", text_of_name(data->name));
    return 0;
}

// The rows are conversations for every kind of model.
static int set_test(struct call *call, struct order *order)
{
    struct data_summary summary;
    struct stat st = {0};
    const char *path = args_text(&call->args, "test", NULL);
    const struct data_order rows = {.paths = &path,
                                    .count = 1,
                                    .args = &call->args,
                                    .earlier = reads_as_earlier(call),
                                    .what = "test rows",
                                    .tested = true};
    check(order->file < 0 || fstat(order->file, &st) == 0);
    put(order->request, "test_from", json_integer((json_int_t)st.st_size));
    const int status = data_read(call, &rows, &order->file, &summary);
    if (status) return status;
    if (summary.outdated) put(order->request, "earlier_fields", json_true());
    output_note(&call->out, "test rows: %s", summary.text);
    return 0;
}

static int append_tokenizer(struct call *call, struct order *order)
{
    if (order->file < 0) order->file = memfd_create("tokenizer", MFD_CLOEXEC);
    const off_t end = order->file < 0 ? -1 : lseek(order->file, 0, SEEK_END);
    const enum core_err err =
        end < 0 ? core_error_from_errno(errno)
                : file_write(order->file, (struct slice){order->tokenizer.data, order->tokenizer.size});
    put(order->request, "tokenizer_from", json_integer(end));
    if (!err) return 0;
    output_error(&call->out, core_error_name(err), "cannot pass the tokenizer on: %s", core_error_text(err));
    return core_error_exit(err);
}

static int prepare(struct call *call, struct order *order)
{
    const struct args *args = &call->args;
    const bool goes_on = args_has(args, "from"), data = args_has(args, "data");
    int status = train_data_choose(call, &order->data);
    if (!status) status = refuse(call, order);
    if (!status) {
        order->request = json_object();
        check(order->request);
        if (goes_on) set_from(order->request, args_text(args, "from", ""));
        if (!goes_on || args_has(args, "model")) status = set_model(call, order);
    }
    if (!status && goes_on && data && !train_data_whole(&order->data)) status = look_at_source(call, order);
    if (!status && data) status = set_data(call, order);
    if (!status && args_has(args, "test")) status = set_test(call, order);
    if (!status && order->tokenizer.size) status = append_tokenizer(call, order);
    return status ? status : set_numbers(call, order->request);
}

// The council was asked, or only the plan was wanted: there is no run to follow.
static int proposed(struct client *c)
{
    json_t *answer = NULL;
    int status = 0, final = 0;
    for (bool last = false; status == 0 && !last;) {
        json_decref(answer);
        status = client_next(c, -1, &answer, &last, &final);
    }
    if (answer && status == 0 && final == 0) {
        const char *id = field_text(answer, "proposal", "");
        const json_t *plan = json_object_get(answer, "plan");
        if (c->call->out.json) {
            output_json(json_incref(answer));
        } else if (args_has(&c->call->args, "dry-run")) {
            if (json_object_get(plan, "stewards"))
                public_plan_print(stdout, plan);
            else
                follow_print_plan(&c->call->out, plan);
        } else if (plan) {
            public_plan_print(stdout, plan);
            output_note(&c->call->out, "Proposed. It begins once %d stewards want it: mycel council vote %.8s yes",
                        (int)json_integer_value(json_object_get(answer, "quorum")), id);
        } else {
            output_note(&c->call->out, "Proposed. It begins once most members want it: mycel council vote %.8s yes",
                        id);
        }
    }
    json_decref(answer);
    return status ? status : final;
}

static int start(struct call *call, struct order *order)
{
    struct client c;
    int status = client_open(&c, call);
    if (status) return status;
    status = client_send_file(&c, "train", wrong_work_flag_add(call, json_incref(order->request)), order->file);
    if (order->file >= 0) close(order->file);  // its room on the disk is the daemon's to free
    order->file = -1;
    char run[65];
    if (status == 0 && (args_has(&call->args, "propose") || args_has(&call->args, "dry-run")))
        status = proposed(&c);
    else if (status == 0)
        status = follow_run(&c, args_has(&call->args, "detach"), run);
    client_close(&c);
    return status;
}

int command_train(struct call *call)
{
    struct order order = {.file = -1};
    client_catch_interrupts();
    int status = prepare(call, &order);
    if (status == 0) status = start(call, &order);
    if (order.file >= 0) close(order.file);
    free(order.tokenizer.data);
    json_decref(order.request);
    return status;
}
