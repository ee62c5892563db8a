// Size limits of a record's own texts.
#ifndef LLM_RECORD_SIZES_H
#define LLM_RECORD_SIZES_H

enum { RECORD_WHY_SIZE = 512, RECORD_LOG_NAME = 6 + 64 + 1 };

#endif
