#include "llm/api/picture.h"

#include <stdio.h>
#include <string.h>

#include "llm/model/files/json.h"

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";

bool request_sees(const struct request *r)
{
    const struct request_history *h = r->history;
    const char *model = json_string_value(json_object_get(r->body, "model"));
    return h && h->sees && h->sees(h->context, model);
}

// "data:image/TYPE;base64,DIGITS"
bool picture_is_data(const json_t *url)
{
    static const char begins[] = "data:image/", packed[] = ";base64,";
    const char *text = json_string_value(url);
    if (!text || strncmp(text, begins, sizeof begins - 1) != 0) return false;
    const char *type = text + sizeof begins - 1;
    const size_t size = strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789.+-");
    if (!size || strncmp(type + size, packed, sizeof packed - 1) != 0) return false;
    const char *data = type + size + sizeof packed - 1;
    return *data && data + strspn(data, digits) == text + json_string_length(url);
}

// Ollama's clients don't say the type; the first digits do.
static const char *type_of(const char *data)
{
    static const char *const types[][2] = {{"/9j/", "jpeg"}, {"R0lG", "gif"}, {"UklG", "webp"}, {"Qk", "bmp"}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strncmp(data, types[i][0], strlen(types[i][0])) == 0) return types[i][1];
    return "png";
}

// Takes the reference, and returns NULL for what is no picture.
static json_t *checked(json_t *url)
{
    if (picture_is_data(url)) return url;
    json_decref(url);
    return NULL;
}

json_t *picture_of(const json_t *part)
{
    const json_t *source = json_object_get(part, "source"), *type = json_object_get(part, "type");
    json_t *url = json_object_get(part, "image_url");
    if (json_is(type, "image") && json_is(json_object_get(source, "type"), "base64")) {
        const char *media = json_string_value(json_object_get(source, "media_type")),
                   *data = json_string_value(json_object_get(source, "data"));
        return media && data ? checked(json_sprintf("data:%s;base64,%s", media, data)) : NULL;
    }
    if (!json_is(type, "image_url") && !json_is(type, "input_image")) return NULL;
    if (json_is_object(url)) url = json_object_get(url, "url");
    return checked(json_incref(url));
}

// ---- messages ----

static bool add(json_t *message, size_t at, json_t *url)
{
    json_t *list = json_object_get(message, "pictures");
    if (!list && json_object_set_new(message, "pictures", list = json_array())) return false;
    return json_array_append_new(list, json_pack("[I, o]", (json_int_t)at, url)) == 0;
}

static bool separate_parts(json_t *message, const char *field, struct request_error *why)
{
    json_t *content = json_object_get(message, "content"), *rest = json_array(), *part;
    size_t before = 0, i;
    bool good = rest, whole = true;
    json_array_foreach(content, i, part)
    {
        json_t *url = picture_of(part);
        whole = url || !json_is(json_object_get(part, "type"), "image_url");
        if (!url) before += json_string_length(json_object_get(part, "text"));
        good = good && (url ? add(message, before, url) : json_array_append(rest, part) == 0);
        if (!good || !whole) break;
    }
    if (good && whole && json_array_size(rest) < json_array_size(content))
        good = !json_array_clear(content) && !json_array_extend(content, rest);
    json_decref(rest);
    if (!whole)
        return request_refuse(why, 400, field, "unsupported_content",
                              "an image in '%s' must be a data URL: data:image/png;base64,..", field);
    return good || request_refuse(why, 503, field, NULL, "out of memory for the request");
}

static bool separate_images(json_t *message, const char *field, struct request_error *why)
{
    json_t *images = json_object_get(message, "images"), *image;
    size_t i;
    json_array_foreach(images, i, image)
    {
        const char *data = json_string_value(image);
        json_t *url = data ? checked(json_sprintf("data:image/%s;base64,%s", type_of(data), data)) : NULL;
        if (!url) return request_wrong(why, field, "images in base64");
        if (!add(message, json_string_length(json_object_get(message, "content")), url))
            return request_refuse(why, 503, field, NULL, "out of memory for the request");
    }
    json_object_del(message, "images");
    return true;
}

bool pictures_separate(json_t *messages, const char *field, struct request_error *why)
{
    json_t *message;
    size_t i;
    json_array_foreach(messages, i, message)
    {
        char at[sizeof why->field];
        json_object_del(message, "pictures");  // only this file writes them
        snprintf(at, sizeof at, "%s[%zu].content", field, i);
        if (!separate_parts(message, at, why)) return false;
        snprintf(at, sizeof at, "%s[%zu].images", field, i);
        if (!separate_images(message, at, why)) return false;
    }
    return true;
}
