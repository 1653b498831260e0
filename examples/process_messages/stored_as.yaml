# A renamed consumer that keeps its original name in the database.
inbox: stored_as
dialects: [postgresql, sqlite]
consumers:
  billing: {stored_as: invoicing}
  lambda: {}
runtime: copy
