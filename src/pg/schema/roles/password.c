/*
 * password.c
 *	  Keeps the password of a role out of the command that is sent to other nodes.
 *
 * The text of a command appears in views, in pg_stat_activity and in the server's log. So the text
 * says PASSWORD NULL, and the SCRAM verifier is sent in a separate column, which no view shows. A
 * verifier is not enough to log in. An MD5 hash is, so it is never sent.
 *
 * Called by publish.c for commands of this node, and by run/adapt.c and join/schema/roles.c for
 * commands of other nodes.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "libpq/crypt.h"
#include "nodes/parsenodes.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/syscache.h"

#include "query/published.h"
#include "schema/roles/password.h"

#define PLACEHOLDER "PASSWORD NULL /* replaced by a SCRAM verifier */ "
#define VERIFIER_HINT "Let the server make the verifier, or use \\password in psql."

/* Return the option PASSWORD of a statement, or NULL. *next: the option after it, or NULL. */
static DefElem *
option_find(Node *statement, const DefElem **next)
{
	List *options = IsA(statement, CreateRoleStmt)  ? ((CreateRoleStmt *) statement)->options
					: IsA(statement, AlterRoleStmt) ? ((AlterRoleStmt *) statement)->options
													: NIL;
	ListCell *cell;

	foreach(cell, options)
	{
		if (strcmp(lfirst_node(DefElem, cell)->defname, "password") != 0)
			continue;
		*next = lnext(options, cell) != NULL ? lfirst(lnext(options, cell)) : NULL;
		return lfirst(cell);
	}
	return NULL;
}

/* Return the role that a statement has created or altered. */
static Oid
statement_role(Node *statement)
{
	return IsA(statement, CreateRoleStmt)
			   ? get_role_oid(((CreateRoleStmt *) statement)->role, false)
			   : get_rolespec_oid(((AlterRoleStmt *) statement)->role, false);
}

/* Return what the server has stored as the password of the statement's role, or NULL. */
static char *
stored_password(Node *statement)
{
	HeapTuple tuple = SearchSysCache1(AUTHOID, ObjectIdGetDatum(statement_role(statement)));
	bool isnull;
	Datum stored = SysCacheGetAttr(AUTHOID, tuple, Anum_pg_authid_rolpassword, &isnull);
	char *password = isnull ? NULL : TextDatumGetCString(stored);

	ReleaseSysCache(tuple);
	return password;
}

/*
 * Return a verifier without leading and repeated separators. Some server versions ignore these, and
 * others take the whole text for a password. ERROR if they enclose an empty field, or if the result
 * is too long.
 */
static char *
separators_reduce(const char *verifier)
{
	char *reduced = palloc0(strlen(verifier) + 1);
	int n = 0;

	for (const char *next = verifier; *next != '\0'; next++)
	{
		if (strchr("$:", *next) == NULL || (n > 0 && strchr("$:", reduced[n - 1]) == NULL))
			reduced[n++] = *next;
	}
	if (get_password_type(reduced) != PASSWORD_TYPE_SCRAM_SHA_256)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("cannot replicate a SCRAM verifier with an empty field"),
				errhint(VERIFIER_HINT));
	if (n > RP_MAX_VERIFIER_LENGTH)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("cannot replicate a SCRAM verifier of more than %d bytes",
					   RP_MAX_VERIFIER_LENGTH),
				errhint(VERIFIER_HINT));
	return reduced;
}

const char *
rp_password_take(Node *statement, char **text, int location)
{
	const DefElem *next;
	DefElem *option = option_find(statement, &next);
	const char *stored;
	const char *given;

	if (option == NULL || option->arg == NULL)
		return "";
	given = strVal(option->arg);
	option->arg = NULL;
	stored = stored_password(statement); /* NULL: an empty password */
	*text = psprintf("%.*s%s%s", option->location - location, *text,
					 stored != NULL ? PLACEHOLDER : "PASSWORD NULL ",
					 next != NULL ? *text + next->location - location : "");
	if (stored == NULL || get_password_type(stored) == PASSWORD_TYPE_SCRAM_SHA_256)
		return stored != NULL ? separators_reduce(stored) : "";
	if (get_password_type(given) != PASSWORD_TYPE_PLAINTEXT)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a password that is an MD5 hash"),
				errhint("Use a SCRAM verifier, as \\password in psql does if password_encryption "
						"is scram-sha-256."));
	return encrypt_password(PASSWORD_TYPE_SCRAM_SHA_256, "", given);
}

void
rp_password_put(Node *statement, const char *verifier)
{
	const DefElem *next;
	DefElem *option = option_find(statement, &next);

	if (verifier[0] == '\0')
		return;
	if (option == NULL || get_password_type(verifier) != PASSWORD_TYPE_SCRAM_SHA_256)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("a node has sent a password that is no SCRAM verifier of a role"),
				errhint(RP_SENDER_HINT));
	option->arg = (Node *) makeString(pstrdup(verifier));
}

bool
rp_password_is_set_for_first_superuser(Node *statement)
{
	const AlterRoleStmt *alter = (AlterRoleStmt *) statement;
	const DefElem *next;

	return IsA(alter, AlterRoleStmt) && option_find(statement, &next) != NULL &&
		   alter->role->roletype != ROLESPEC_PUBLIC &&
		   get_rolespec_oid(alter->role, true) == BOOTSTRAP_SUPERUSERID;
}

bool
rp_password_is_of_first_superuser(Node *statement)
{
	return rp_password_is_set_for_first_superuser(statement) &&
		   list_length(((AlterRoleStmt *) statement)->options) == 1;
}
