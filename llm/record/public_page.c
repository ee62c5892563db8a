#include "llm/record/public_page.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/record/public_story.h"

enum { WIDTH = 720, HEIGHT = 280, LEFT = 56, MARGIN = 24 };

static const char head[] =
    "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
    "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
    "<style>\n:root{color-scheme:light dark}\n"
    "body{font:16px/1.5 system-ui,sans-serif;max-width:46rem;margin:2rem auto;padding:0 1rem;overflow-wrap:anywhere}\n"
    "td,th{padding:.1rem 1.2rem .1rem 0;text-align:left}.n{text-align:right}pre{white-space:pre-wrap}\n"
    ".warning{border-left:4px solid #d33;padding-left:.8rem}\n"
    "svg{width:100%;fill:currentColor;font-size:13px}\n"
    "polyline{fill:none;stroke-width:2;stroke-linecap:round;stroke-linejoin:round}\n</style>\n";

static const char *text_of(const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));
    return text ? text : "";
}

static double number_of(const json_t *o, const char *key)
{
    return json_number_value(json_object_get(o, key));
}

static void write_escaped(FILE *out, const char *text)
{
    for (; *text; text++) {
        if (strchr("<>&\"'", *text))
            fprintf(out, "&#%d;", *text);
        else
            fputc(*text, out);
    }
}

// The element keeps a change of the writing direction from reaching the page's own words.
static void write_foreign(FILE *out, const char *text)
{
    fputs("<bdi>", out);
    write_escaped(out, text);
    fputs("</bdi>", out);
}

// ---- the curve ----

struct curve {
    uint32_t count;
    struct {
        double round, loss;
    } points[PUBLIC_PAGE_POINTS];
};

// Each point is the mean of as many rounds as it takes to fit.
static void thin_curve(const struct public_reader *r, bool is_held_out, struct curve *c)
{
    const uint64_t span = r->head.round / PUBLIC_PAGE_POINTS + 1;
    c->count = 0;
    for (uint64_t first = 1; first <= r->head.round; first += span) {
        double rounds = 0, losses = 0, count = 0;
        for (uint64_t round = first; round < first + span && round <= r->head.round; round++) {
            const struct public_summary *s = &r->summaries[round];
            const double loss = is_held_out ? s->held_out_loss : s->loss;
            if (s->is_void || !(loss > 0) || !isfinite(loss)) continue;
            rounds += (double)round;
            losses += loss;
            count++;
        }
        if (count == 0) continue;
        c->points[c->count].round = rounds / count;
        c->points[c->count++].loss = losses / count;
    }
}

static void write_curves(FILE *out, const struct public_reader *r)
{
    static const char *const colours[] = {"#2a7de1", "#e08a00"}, *const names[] = {"training", "held out"};
    struct curve curves[2];
    double low = INFINITY, high = 0;
    for (int k = 0; k < 2; k++) {
        thin_curve(r, k, &curves[k]);
        for (uint32_t i = 0; i < curves[k].count; i++) {
            low = fmin(low, curves[k].points[i].loss);
            high = fmax(high, curves[k].points[i].loss);
        }
    }
    if (high == 0) return;
    const double rounds = fmax((double)r->head.round - 1, 1), range = fmax(high - low, 1e-6);
    fprintf(out, "<h2>Loss</h2>\n<svg viewBox=\"0 0 %d %d\" role=\"img\" aria-label=\"loss by round\">\n", WIDTH,
            HEIGHT);
    fprintf(out, "<polyline stroke=\"gray\" points=\"%d,%d %d,%d %d,%d\"/>\n", LEFT, MARGIN, LEFT, HEIGHT - MARGIN,
            WIDTH - MARGIN, HEIGHT - MARGIN);
    fprintf(out, "<text y=\"%d\">%.3f</text><text y=\"%d\">%.3f</text>\n", MARGIN + 4, high, HEIGHT - MARGIN, low);
    fprintf(out, "<text x=\"%d\" y=\"%d\">round 1</text><text x=\"%d\" y=\"%d\" text-anchor=\"end\">%llu</text>\n",
            LEFT, HEIGHT - 4, WIDTH - MARGIN, HEIGHT - 4, (unsigned long long)r->head.round);
    for (int k = 0; k < 2; k++) {
        if (!curves[k].count) continue;
        fprintf(out, "<text x=\"%d\" y=\"%d\" text-anchor=\"end\" fill=\"%s\">%s</text>\n", WIDTH - MARGIN,
                MARGIN + 18 * k, colours[k], names[k]);
        fprintf(out, "<polyline stroke=\"%s\" points=\"", colours[k]);
        // The last point comes twice, since a line of one point is invisible.
        for (uint32_t i = 0; i <= curves[k].count; i++) {
            const uint32_t at = i - (i == curves[k].count);
            fprintf(out, "%s%.1f,%.1f", i ? " " : "",
                    LEFT + (curves[k].points[at].round - 1) / rounds * (WIDTH - LEFT - MARGIN),
                    MARGIN + (high - curves[k].points[at].loss) / range * (HEIGHT - 2 * MARGIN));
        }
        fputs("\"/>\n", out);
    }
    fputs("</svg>\n", out);
}

// ---- the text ----

static void write_status(FILE *out, const struct public_reader *r, const json_t *story)
{
    const json_t *plan = json_object_get(story, "plan"), *wrong = json_object_get(story, "wrong_work");
    const char *name = *text_of(story, "name") ? text_of(story, "name") : "A public run";
    uint64_t void_rounds = 0;
    for (uint64_t round = 1; round <= r->head.round; round++) void_rounds += r->summaries[round].is_void;
    fputs("<title>", out);
    write_escaped(out, name);
    fputs("</title>\n<h1>", out);
    write_foreign(out, name);
    fprintf(out, "</h1>\n<p>The public run <code>%s</code> trains the model ", text_of(story, "run"));
    write_foreign(out, text_of(story, "model"));
    fprintf(out, ", which has %.0f trained parameters.</p>\n", number_of(plan, "parameters"));
    fprintf(out, "<p>Stage: <b>%s</b>%s%s. It has trained %.0f of %.0f rounds, on %.0f tokens.",
            text_of(story, "stage"), *text_of(story, "ending") ? ", " : "", text_of(story, "ending"),
            number_of(story, "trained"), number_of(story, "rounds"), number_of(story, "tokens"));
    if (void_rounds)
        fprintf(out, " Void rounds, which the model and the curve leave out: %llu.", (unsigned long long)void_rounds);
    if (r->head.stage != PUBLIC_FINISHED)
        fprintf(out, " Its last %d rounds can still become void.", PUBLIC_LATE_ROUNDS);
    fprintf(out,
            "</p>\n<p>The stewards count on %.0f honest guests, so a round sums a wrong unit with a chance of at most "
            "%.2g.</p>\n",
            number_of(plan, "honest"), number_of(plan, "wrong_chance"));
    if (json_is_true(json_object_get(story, "is_full")) || number_of(story, "full_rounds") > 0)
        fprintf(
            out,
            "<p class=\"warning\">That chance doesn't hold while all %d places for guests are taken, as they %s.</p>\n",
            PUBLIC_PLACES, json_is_true(json_object_get(story, "is_full")) ? "are now" : "were in some rounds");
    if (json_is_object(wrong))
        fprintf(out,
                "<p class=\"warning\">The model holds wrong work from round %.0f on. The stewards can vote to go "
                "back.</p>\n",
                number_of(wrong, "round"));
}

static void write_data(FILE *out, const json_t *story)
{
    static const char *const claims[][2] = {{"source", "Source"}, {"licence", "Licence"}, {"brought_by", "Brought by"}};
    bool has_heading = false;
    for (size_t i = 0; i < sizeof claims / sizeof *claims; i++) {
        const char *claim = text_of(json_object_get(story, "claims"), claims[i][0]);
        if (!*claim) continue;
        if (!has_heading)
            fputs("<h2>Data</h2>\n<p>These are the proposer's claims, which nobody has checked.</p>\n", out);
        has_heading = true;
        fprintf(out, "<p>%s: ", claims[i][1]);
        write_foreign(out, claim);
        fputs("</p>\n", out);
    }
}

static void write_person(FILE *out, const json_t *person)
{
    fputs("<tr><td>", out);
    write_foreign(out, text_of(person, "name"));
    fprintf(out, "</td><td><code>%.16s</code></td>", text_of(person, "id"));
}

static void write_people(FILE *out, const json_t *story, const json_t *contributors)
{
    size_t i;
    const json_t *person;
    fputs("<h2>Stewards</h2>\n<p>Of the mesh ", out);
    write_foreign(out, text_of(story, "mesh_name"));
    fprintf(out, ", <code>%s</code>.</p>\n<table>\n<tr><th>Name</th><th>Key</th></tr>\n", text_of(story, "mesh"));
    json_array_foreach(json_object_get(story, "stewards"), i, person)
    {
        write_person(out, person);
        fputs("</tr>\n", out);
    }
    fprintf(out, "</table>\n<h2>Contributors</h2>\n<p>Guests with credit: %.0f.", number_of(story, "contributors"));
    if (number_of(story, "contributors") > PUBLIC_PAGE_CONTRIBUTORS)
        fprintf(out, " These %d have the most.", PUBLIC_PAGE_CONTRIBUTORS);
    fputs(" Guests choose their own names, so only the key identifies one.</p>\n<table>\n"
          "<tr><th>Name</th><th>Key</th><th class=\"n\">Units</th><th class=\"n\">Tokens</th><th></th></tr>\n",
          out);
    json_array_foreach(contributors, i, person)
    {
        write_person(out, person);
        fprintf(out, "<td class=\"n\">%.0f</td><td class=\"n\">%.0f</td><td>%s</td></tr>\n", number_of(person, "units"),
                number_of(person, "tokens"), json_is_true(json_object_get(person, "excluded")) ? "was excluded" : "");
    }
    fputs("</table>\n", out);
}

static const char commands[] =
    "<h2>Check it</h2>\n<p>This page proves nothing, but the record beside it does. Download the files that "
    "<a href=\"" RECORD_SUMS "\">" RECORD_SUMS "</a> lists into an empty folder, with this page's folder as URL, and "
    "compare the mesh's id with the one that you trust.</p>\n<pre>"
    // A lying server mustn't name a path outside of the folder.
    "get() { cut -c67- | grep -xE '[a-z0-9]+([./][a-z0-9]+)*' | xargs -I{} curl -fsS --create-dirs -o {} URL/{}; }\n"
    "curl -fsSO URL/" RECORD_SUMS " &amp;&amp; get &lt; " RECORD_SUMS " &amp;&amp; cat sums/* 2&gt;/dev/null | get\n"
    "mycel record verify .               # signatures, rules and steps\n"
    "mycel record verify . --replay all  # trains every unit again\n"
    "mycel credits .\n"
    "mycel model export . -o my.gguf</pre>\n</html>\n";

char *public_page(const struct public_reader *r, bool has_model)
{
    char *text = NULL;
    size_t size;
    json_t *story = public_story(r), *contributors = public_story_contributors(r, PUBLIC_PAGE_CONTRIBUTORS);
    FILE *out = story && contributors ? open_memstream(&text, &size) : NULL;
    if (out) {
        fputs(head, out);
        write_status(out, r, story);
        if (has_model)
            fprintf(out,
                    "<p>Download the model after round %llu: <a href=\"" RECORD_MODEL "\" download>" RECORD_MODEL
                    "</a></p>\n",
                    (unsigned long long)r->head.round);
        write_curves(out, r);
        write_data(out, story);
        write_people(out, story, contributors);
        fputs(commands, out);
        const bool failed = ferror(out);
        if (fclose(out) || failed) {
            free(text);
            text = NULL;
        }
    }
    json_decref(story);
    json_decref(contributors);
    return text;
}
