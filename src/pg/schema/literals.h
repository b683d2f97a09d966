/*
 * literals.h
 *	  Finds out how the string constants of a command were read.
 */
#ifndef RP_SCHEMA_LITERALS_H
#define RP_SCHEMA_LITERALS_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Return the value of standard_conforming_strings with which text was parsed into statement. Call
 * this before the statement runs.
 */
bool rp_literals_were_standard(const char *text, const Node *statement);

/*
 * ERROR if a statement from a cached plan was analyzed with other settings than the present ones,
 * and its text has another meaning now. Call this before the statement runs.
 */
void rp_literals_check_cached(const char *text, const Node *statement);

#endif /* RP_SCHEMA_LITERALS_H */
