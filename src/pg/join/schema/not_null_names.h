/*
 * not_null_names.h
 *	  Gives NOT NULL constraints the names that they have on the sponsor.
 */
#ifndef RP_JOIN_SCHEMA_NOT_NULL_NAMES_H
#define RP_JOIN_SCHEMA_NOT_NULL_NAMES_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * In a CREATE TABLE of a dump, name the NOT NULL constraints for which the server would choose
 * another name than the sponsor's. Returns whether the tree has changed.
 */
bool rp_join_not_null_name(Node *statement);

#endif /* RP_JOIN_SCHEMA_NOT_NULL_NAMES_H */
