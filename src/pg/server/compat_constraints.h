/*
 * compat_constraints.h
 *	  Differences between server versions: constraints, and the commands that check rows.
 */
#ifndef RP_SERVER_COMPAT_CONSTRAINTS_H
#define RP_SERVER_COMPAT_CONSTRAINTS_H

#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_constraint.h"
#include "nodes/parsenodes.h"

/* Whether NOT NULL of a column is a constraint with a name, which can be NOT VALID. */
#define RP_NOT_NULL_IS_CONSTRAINT (PG_VERSION_NUM >= 180000)

/* The type of such a constraint. In PostgreSQL 17, only domains have one. */
#if PG_VERSION_NUM < 170000
#define CONSTRAINT_NOTNULL 'n'
#endif

/* What a subcommand of ALTER TABLE demands of the existing rows. Switch on it without a default. */
typedef enum RpDemand
{
	RP_DEMANDS_NOTHING,
	RP_DEMANDS_COLUMN,     /* ADD COLUMN: its constraints */
	RP_DEMANDS_CONSTRAINT, /* ADD CONSTRAINT, also one that is NOT VALID */
	RP_DEMANDS_NOT_NULL,   /* SET NOT NULL */
	RP_DEMANDS_VALID,      /* VALIDATE CONSTRAINT */
	RP_DEMANDS_ENFORCED,   /* ALTER CONSTRAINT ... ENFORCED */
	RP_DEMANDS_INHERITED,  /* ALTER CONSTRAINT ... INHERIT: NOT NULL in the children */
	RP_DEMANDS_TYPE,       /* ALTER COLUMN ... TYPE: a conversion, and the constraints again */
	RP_DEMANDS_EXPRESSION, /* SET EXPRESSION: new values, and the constraints again */
	RP_DEMANDS_BOUND,      /* ATTACH PARTITION */
	RP_DEMANDS_LOCAL_ROWS  /* SET UNLOGGED: from now on, the table has only the local rows */
} RpDemand;

static inline RpDemand
rp_altered_constraint_demand(const AlterTableCmd *part)
{
#if PG_VERSION_NUM >= 180000
	const ATAlterConstraint *change = castNode(ATAlterConstraint, part->def);

	if (change->alterEnforceability && change->is_enforced)
		return RP_DEMANDS_ENFORCED;
	if (change->alterInheritability && !change->noinherit)
		return RP_DEMANDS_INHERITED;
#endif
	return RP_DEMANDS_NOTHING;
}

/*
 * Classify a subcommand as the parser returns it. There is no default, so that a new subcommand
 * breaks the build. t/server/known_kinds.pl says what else to look at then.
 */
static inline RpDemand
rp_part_demand(const AlterTableCmd *part)
{
	switch (part->subtype)
	{
		case AT_AddColumn:
			return RP_DEMANDS_COLUMN;
		case AT_AddConstraint:
			return RP_DEMANDS_CONSTRAINT;
		case AT_SetNotNull:
			return RP_DEMANDS_NOT_NULL;
		case AT_ValidateConstraint:
			return RP_DEMANDS_VALID;
		case AT_AlterConstraint:
			return rp_altered_constraint_demand(part);
		case AT_AlterColumnType:
			return RP_DEMANDS_TYPE;
#if PG_VERSION_NUM >= 170000
		case AT_SetExpression:
			return RP_DEMANDS_EXPRESSION;
#endif
		case AT_AttachPartition:
			return RP_DEMANDS_BOUND;
		case AT_SetUnLogged:
			return RP_DEMANDS_LOCAL_ROWS;
		case AT_ColumnDefault:
		case AT_DropNotNull:
		case AT_DropExpression:
		case AT_SetStatistics:
		case AT_SetOptions:
		case AT_ResetOptions:
		case AT_SetStorage:
		case AT_SetCompression:
		case AT_DropColumn:
		case AT_DropConstraint:
		case AT_AlterColumnGenericOptions:
		case AT_ChangeOwner:
		case AT_ClusterOn:
		case AT_DropCluster:
		case AT_SetLogged:
		case AT_DropOids:
		case AT_SetAccessMethod:
		case AT_SetTableSpace:
		case AT_SetRelOptions:
		case AT_ResetRelOptions:
		case AT_EnableTrig:
		case AT_EnableAlwaysTrig:
		case AT_EnableReplicaTrig:
		case AT_DisableTrig:
		case AT_EnableTrigAll:
		case AT_DisableTrigAll:
		case AT_EnableTrigUser:
		case AT_DisableTrigUser:
		case AT_EnableRule:
		case AT_EnableAlwaysRule:
		case AT_EnableReplicaRule:
		case AT_DisableRule:
		case AT_AddInherit:
		case AT_DropInherit:
		case AT_AddOf:
		case AT_DropOf:
		case AT_ReplicaIdentity:
		case AT_EnableRowSecurity:
		case AT_DisableRowSecurity:
		case AT_ForceRowSecurity:
		case AT_NoForceRowSecurity:
		case AT_GenericOptions:
		case AT_DetachPartition:
		case AT_DetachPartitionFinalize:
		case AT_AddIdentity:
		case AT_SetIdentity:
		case AT_DropIdentity:
		/* the server derives the rest from other commands */
		case AT_AddColumnToView:
		case AT_CookedColumnDefault:
		case AT_AddIndex:
		case AT_ReAddIndex:
		case AT_ReAddConstraint:
		case AT_ReAddDomainConstraint:
		case AT_AddIndexConstraint:
		case AT_ReAddComment:
		case AT_ReplaceRelOptions:
		case AT_ReAddStatistics:
#if PG_VERSION_NUM < 180000
		case AT_CheckNotNull:
#endif
#if PG_VERSION_NUM < 160000
		case AT_AddColumnRecurse:
		case AT_AddConstraintRecurse:
		case AT_DropColumnRecurse:
		case AT_DropConstraintRecurse:
		case AT_ValidateConstraintRecurse:
#endif
			break;
	}
	return RP_DEMANDS_NOTHING;
}

/* Return the name of the constraint of VALIDATE CONSTRAINT or ALTER CONSTRAINT. */
static inline char *
rp_part_constraint_name(const AlterTableCmd *part)
{
	if (part->subtype != AT_AlterConstraint)
		return part->name;
#if PG_VERSION_NUM >= 180000
	return castNode(ATAlterConstraint, part->def)->conname;
#else
	return castNode(Constraint, part->def)->conname;
#endif
}

/* Remove ENFORCED from ALTER CONSTRAINT. Return whether the subcommand still changes anything. */
static inline bool
rp_part_enforced_remove(AlterTableCmd *part)
{
#if PG_VERSION_NUM >= 180000
	castNode(ATAlterConstraint, part->def)->alterEnforceability = false;
	return castNode(ATAlterConstraint, part->def)->alterDeferrability;
#else
	return true;
#endif
}

/* Mark a constraint in a parse tree as enforced. PostgreSQL 18 has added NOT ENFORCED. */
static inline void
rp_constraint_enforce(Constraint *constraint)
{
#if PG_VERSION_NUM >= 180000
	constraint->is_enforced = true;
#endif
}

/* The same for the copy of a row of pg_constraint. */
static inline void
rp_constraint_row_enforce(Form_pg_constraint row)
{
#if PG_VERSION_NUM >= 180000
	row->conenforced = true;
#endif
}

static inline bool
rp_constraint_is_enforced(const FormData_pg_constraint *row)
{
#if PG_VERSION_NUM >= 180000
	return row->conenforced;
#else
	return true;
#endif
}

/* Return whether the last column of a key is a PERIOD, or WITHOUT OVERLAPS. */
static inline bool
rp_constraint_has_period(const FormData_pg_constraint *row)
{
#if PG_VERSION_NUM >= 180000
	return row->conperiod;
#else
	return false;
#endif
}

/* Return a copy of the NOT NULL constraint of a column, or NULL. See RP_NOT_NULL_IS_CONSTRAINT. */
static inline Form_pg_constraint
rp_not_null_constraint(Oid table, const char *column)
{
#if PG_VERSION_NUM >= 180000
	HeapTuple row = findNotNullConstraint(table, column);

	if (row != NULL)
		return (Form_pg_constraint) GETSTRUCT(row);
#endif
	return NULL;
}

/* Return the column of such a constraint. */
static inline AttrNumber
rp_not_null_column(HeapTuple row)
{
#if PG_VERSION_NUM >= 180000
	return extractNotNullColumn(row);
#else
	return InvalidAttrNumber;
#endif
}

#endif /* RP_SERVER_COMPAT_CONSTRAINTS_H */
