"""inboxgen's runtime: the part of an inbox that is the same for every spec.

`inboxgen new` copies the modules that a spec needs, unchanged, into the generated
package's `_core` folder. They change only when you upgrade inboxgen or use another
database or feature. `inboxgen diff --core` shows such changes in advance.

Do not edit the copies: `inboxgen check` reports it. Their names are private, so import
from the package around them instead.
"""
