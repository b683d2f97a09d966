/*
 * generations.h
 *	  Tells a role from former roles of the same name.
 */
#ifndef RP_SCHEMA_ROLES_GENERATIONS_H
#define RP_SCHEMA_ROLES_GENERATIONS_H

#include "postgres.h"

#include "schema/line.h"

/* The mark of a role: a setting that is stored for it in the databases of the group. */
#define RP_GENERATION_SETTING "replp2p.generation"

/*
 * Return the generations that a command of this node carries, as jsonb. author is the name of its
 * role. For a command about roles, call this before it runs.
 */
Datum rp_generations_of(Node *statement, const char *author);

/* Return the generation with which the role of this name is marked, or 0. */
int32 rp_generation_marked(const char *role);

/* After CREATE ROLE, RENAME or RESET ALL in `line`, mark the role with its generation. */
void rp_generation_mark(const RpSchemaLine *line);

/* Record in replp2p.role_generations which generations a command ends. */
void rp_generations_end(const RpSchemaLine *line);

/*
 * Like rp_generations_end(), for a command of another node. Also records the generations that it
 * carries, if they are new here. Call this for each command, whether it runs here or not.
 */
void rp_generations_note(const RpSchemaLine *line);

/*
 * Remove the parts of line->raw that concern only roles which have been dropped since. Returns
 * false if nothing remains to be done.
 */
bool rp_generations_prune(RpSchemaLine *line);

/* Return whether a command names a role whose name still belongs to a former role here. */
bool rp_generations_are_awaited(const RpSchemaLine *line);

/* Raise an ERROR with a hint unless rp_generations_match(). */
void rp_generations_check(const RpSchemaLine *line);

/*
 * Call this if a command has failed, and is not retried. A role that it was to drop or rename then
 * keeps its generation, so it does not pass for its successor.
 */
void rp_generations_keep(const RpSchemaLine *line);

#endif /* RP_SCHEMA_ROLES_GENERATIONS_H */
