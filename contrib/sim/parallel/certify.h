/*
 * certify.h
 *	  The apply worker checks rows that were written without knowing all tombstones.
 */
#ifndef PARALLEL_CERTIFY_H
#define PARALLEL_CERTIFY_H

#include "state.h"

bool certify_tombstones(const CommitGroup *group);
bool certify_keys(const CommitGroup *group);
bool certify_inserts(const Session *s);

#endif /* PARALLEL_CERTIFY_H */
