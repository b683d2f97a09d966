/*
 * histories.h
 *	  Makes all histories of a setting, and plays them.
 */
#ifndef EXHAUSTIVE_HISTORIES_H
#define EXHAUSTIVE_HISTORIES_H

#include "history.h"

/* Try all histories of history->n transactions. */
bool histories_try(History *history);

#endif /* EXHAUSTIVE_HISTORIES_H */
