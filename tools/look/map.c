// map: a picture of the mesh, from the daemon or from a saved snapshot; the same snapshot gives the same bytes.
#include <string.h>

#include "node/atlas/dot.h"
#include "node/atlas/json.h"
#include "node/atlas/svg.h"
#include "node/atlas/text.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/look/picture.h"
#include "tools/look/png.h"
#include "tools/look/work_text.h"

enum { MAP_PATIENCE_MS = 20000, PNG_SCALE = 2 };

enum form { FORM_TEXT, FORM_SVG, FORM_PNG, FORM_DOT, FORM_JSON, FORMS };
static const char *const forms[FORMS] = {"ascii", "svg", "png", "dot", "json"};

static enum core_err draw(const struct call *call, const struct atlas_snapshot *s, enum form form, FILE *out, char *why)
{
    const bool devices = args_has(&call->args, "hw"), all = args_has(&call->args, "all");
    const bool asks_for_tree = args_has(&call->args, "task") && !devices && !all;
    const struct atlas_text_options o = {.columns = picture_columns(call),
                                         .utf8 = output_utf8(),
                                         .color = call->out.color && !args_has(&call->args, "output"),
                                         .devices = devices,
                                         .all = all,
                                         .only_tree = asks_for_tree && !args_has(&call->args, "output")};
    if (form == FORM_TEXT) return atlas_text_write(s, &o, out);
    struct atlas_metrics metrics = atlas_metrics_svg;
    struct atlas_layout l;
    metrics.devices = devices;
    if (all) metrics.collapse_above = 0;
    enum core_err err = atlas_layout_make(s, &metrics, &l);
    if (!err && form == FORM_SVG) err = atlas_svg_write(s, &l, out);
    if (!err && form == FORM_PNG) err = png_write(s, &l, PNG_SCALE, out, why);
    if (!err && form == FORM_DOT) atlas_dot_write(s, &l, out);
    atlas_layout_free(&l);
    return err;
}

// Jobs of ranks have no flows in a snapshot, and guests no place, so they are listed below its text.
static void list_jobs(const struct call *call, FILE *out)
{
    json_t *status = client_ask_quietly(call->home, "status", json_object(), CLIENT_PATIENCE_MS), *row;
    char text[WORK_TEXT_SIZE], counts[WORK_TEXT_SIZE];
    size_t i;
    json_array_foreach(json_object_get(status, "work"), i, row)
    {
        if (strcmp(field_text(row, "kind", ""), "ranks") != 0) continue;
        if (!work_text_hosts(text, row)[0]) work_text_reason(text, row);
        work_text_sweep(counts, row, true);
        fprintf(out, "job %.8s  %s for %s: %s%s%s\n", field_text(row, "id", ""), field_text(row, "title", ""),
                field_text(row, "by", "?"), counts, counts[0] ? "; " : "", text);
    }
    json_array_foreach(json_object_get(status, "runs"), i, row)
    {
        const json_t *public = json_object_get(row, "public");
        if (public && strcmp(field_text(public, "stage", ""), "finished") != 0)
            fprintf(out, "public run %.8s: %s\n", field_text(row, "id", ""), field_text(public, "summary", ""));
    }
    json_decref(status);
}

static int write_picture(struct call *call, const struct atlas_snapshot *s)
{
    const enum form form = (enum form)picture_form(call, forms, FORMS, FORM_JSON);
    FILE *out = picture_open(call);
    if (!out) return PICTURE_EXIT_BAD;
    char why[PNG_WHY_SIZE] = "";
    const enum core_err err = form == FORM_JSON ? picture_keep(atlas_json_make(s), out) : draw(call, s, form, out, why);
    if (!err && form == FORM_TEXT && !args_has(&call->args, "from")) list_jobs(call, out);
    return picture_close(call, out, err, "the picture", why);
}

static int read_file(struct call *call, const char *path, struct atlas_snapshot *s)
{
    char why[ATLAS_WHY_SIZE] = "";
    json_t *json = picture_load(path, why);
    enum core_err err = json ? atlas_json_read(json, s, why) : CORE_ERR_MALFORMED;
    json_decref(json);
    if (!err) return 0;
    atlas_snapshot_free(s);
    output_error(&call->out, core_error_name(err),
                 "%s isn't a valid snapshot: %s; make one with `mycel map --as json -o FILE`", path,
                 why[0] ? why : core_error_text(err));
    return PICTURE_EXIT_BAD;
}

// At most one flag chooses the flows, and none for a saved snapshot.
static bool flags_fit(struct call *call, const char *from)
{
    static const char *const flows[] = {"run", "task", "step", "group", "serve"};
    const char *first = NULL;
    for (size_t i = 0; i < sizeof flows / sizeof *flows; i++) {
        if (!args_has(&call->args, flows[i])) continue;
        if (from)
            output_error(&call->out, "USAGE",
                         "--%s can't be combined with --from: a snapshot keeps the options that it was made with",
                         flows[i]);
        else if (first)
            output_error(&call->out, "USAGE", "--%s and --%s are mutually exclusive; give one of them", first,
                         flows[i]);
        if (from || first) return false;
        first = flows[i];
    }
    return true;
}

int command_map(struct call *call)
{
    struct atlas_snapshot s = {0};
    const char *from = args_text(&call->args, "from", NULL);
    int status;
    const char *run = args_text(&call->args, "run", NULL), *served = args_text(&call->args, "serve", NULL);
    const char *task = args_text(&call->args, "task", NULL);
    if (!flags_fit(call, from)) return core_error_exit(CORE_ERR_USAGE);
    if (from) {
        status = read_file(call, from, &s);
    } else {
        json_t *answer;
        char why[ATLAS_WHY_SIZE] = "";
        status = client_ask_verbatim(call, "map",
                                     json_pack("{s:s*, s:s*, s:s*, s:s*, s:b, s:b}", "group",
                                               args_text(&call->args, "group", NULL), "run", run, "serve", served,
                                               "task", task, "step", args_has(&call->args, "step"), "hw",
                                               args_has(&call->args, "hw")),
                                     MAP_PATIENCE_MS, &answer);
        if (!answer) return status;
        if (atlas_json_read(answer, &s, why)) {
            output_error(&call->out, "MALFORMED",
                         "the daemon's map can't be read: %s; check that both have the same version", why);
            status = PICTURE_EXIT_BAD;
        }
        json_decref(answer);
    }
    if (status == 0) status = write_picture(call, &s);
    atlas_snapshot_free(&s);
    return status;
}
