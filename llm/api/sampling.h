// Readers for sampling settings, token limits and stop strings, which all dialects share under different names. Pure.
#ifndef LLM_API_SAMPLING_H
#define LLM_API_SAMPLING_H

#include "llm/api/field.h"

field_reader sampling_most, sampling_temperature, sampling_top_p, sampling_min_p, sampling_top_k, sampling_seed;
field_reader sampling_presence, sampling_frequency, sampling_repeat, sampling_repeat_last, sampling_bias;
field_reader sampling_stop;    // a string, or several
field_reader sampling_stream;  // whether to stream the response

#endif
