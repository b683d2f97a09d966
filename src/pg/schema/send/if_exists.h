/*
 * if_exists.h
 *	  Commands that change nothing because of IF EXISTS or IF NOT EXISTS.
 */
#ifndef RP_SCHEMA_SEND_IF_EXISTS_H
#define RP_SCHEMA_SEND_IF_EXISTS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Return whether IF EXISTS or IF NOT EXISTS will make the command do nothing except print a notice.
 * Raises an ERROR if the command names a schema that the user may not use, or a schema in which
 * nothing can be created.
 */
bool rp_if_exists_is_no_op(Node *statement);

#endif /* RP_SCHEMA_SEND_IF_EXISTS_H */
