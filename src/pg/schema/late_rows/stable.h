/*
 * stable.h
 *	  Which expressions give the same result on each node, with the settings and time of a command.
 */
#ifndef RP_SCHEMA_LATE_ROWS_STABLE_H
#define RP_SCHEMA_LATE_ROWS_STABLE_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Return whether a planned expression may depend on more than its inputs, and on these. */
bool rp_expression_is_local(Node *expression);

#endif /* RP_SCHEMA_LATE_ROWS_STABLE_H */
