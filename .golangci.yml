# What the linters look at. Every exception says why it is one.
version: "2"

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - bodyclose
    - copyloopvar
    - errorlint
    - forbidigo
    - gocritic
    - intrange
    - misspell
    - nakedret
    - nolintlint
    - revive
    - unconvert
    - unparam
    - usestdlibvars
    - usetesting
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        # What a terminal, a pipe or a closed connection does not take is
        # nobody's loss; the command ends by other means.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - io.Copy(io.Discard)
        - io.WriteString
        - (*bufio.Writer).Flush
        - (*encoding/json.Encoder).Encode
        - (*text/tabwriter.Writer).Flush
        - github.com/selkie-go/selkie/cmd/selkie.printTable
        - github.com/selkie-go/selkie/lab.printTable
        # What is done to a simulated node may be refused; that is often the
        # point, and what follows from it is checked elsewhere.
        - (*github.com/selkie-go/selkie/sim.Node).Do
        - (*github.com/selkie-go/selkie/sim.Node).Apply
        - (*github.com/selkie-go/selkie/sim.Node).Receive
    forbidigo:
      forbid:
        - pattern: ^fmt\.Print.*$
          msg: Write to a writer that the caller chose; a test can read that.
    staticcheck:
      checks:
        - all
        # The linter's defaults; test/repository and revive check comments and names.
        - -ST1000
        - -ST1003
        - -ST1016
        - -ST1020
        - -ST1021
        - -ST1022
        # Offers for editors, which the command staticcheck does not report.
        - -QF1001 # "not both" is often clearer than "not one or not the other"
        - -QF1008 # the name of an embedded field says which part is meant
        - -QF1010 # bytes are printed as numbers on purpose
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        # The documentation of exported names is checked by test/repository,
        # which knows our articles ("A Core is …"); revive's rule does not.
        - name: exported
          disabled: true
        # A package name is part of every name in it: swim.Config is not
        # confused with udp.Config.
        - name: var-naming
        - name: error-return
        - name: early-return
        - name: unused-parameter
          # Parameters of methods that satisfy an interface keep their names,
          # which say what is ignored.
          disabled: true
  exclusions:
    # No preset hides a class of findings unseen.
    presets: []
    rules:
      # A file or socket that was only read has nothing to lose when closing
      # fails, and in a test the next line says what matters.
      - linters: [errcheck]
        source: (Close|Wait|Kill)\(\)|os\.RemoveAll\(
      # A test that ignores an error looks at what follows from the call.
      - path: _test\.go
        linters: [errcheck]
      # Tests are read from top to bottom: what repeats an argument, or begins
      # with a value that every path replaces, is there to be read.
      - path: _test\.go
        linters: [gocritic, unparam, wastedassign]
      # These errors begin with the name of a field of Config.
      - path: ^internal/node/discovery/(finder|seeds)\.go
        linters: [staticcheck]
        text: ST1005
      # The bridge makes only valid inputs. What the core ignores of them is late or came twice.
      - path: ^memberlist/
        linters: [errcheck]
        source: b\.core\.
      # Names and types are those of the original.
      - path: ^memberlist/config\.go
        text: var-naming|SA9004
      # The deferred call only stops listening for signals.
      - path: ^examples/
        linters: [gocritic]
        text: exitAfterDefer.*defer stop
      # The law is that a value equals itself.
      - path: swim/swimtest/identity\.go
        linters: [gocritic]
        text: dupSubExpr
      # A core returns a Drop as it is, and the simulator calls it directly.
      - path: ^sim/(check_addressing|guards|oracle)\.go
        linters: [errorlint]
      # The lists grow and shrink while they are gone through.
      - path: ^sim/shrink\.go
        linters: [intrange]
      # The field is that of the test on purpose.
      - path: sim/bug_test\.go
        linters: [misspell]
      # Why nobody is trusted is there to be read in the calls.
      - path: ^sim/oracle\.go
        linters: [unparam]
        text: why
      # The README's lines, which are for a program of the reader's.
      - path: docs_test\.go
        linters: [forbidigo]
      # Tests compare with == on purpose where the documentation promises this
      # very error, and no other that wraps it.
      - path: _test\.go
        linters: [errorlint]
      # What a core ignores it counts; its errors are there for whoever wants
      # to look. What it fails to send is lost like any packet.
      - path: ^(swim|sim|examples)/
        linters: [errcheck]
        source: n\.(handle|call)\(|\.send(Nack|Records)?\(|HandleData\(|HandleTimer\(|transmit\(|Announce\(|\.apply\(
      # The error of Open is always a Fault; looking for one inside
      # would cost time for each refused packet of a flood.
      - path: ^sim/sealing\.go
        linters: [errorlint]
        source: err\.\(sealed\.Fault\)
      # The command and its examples are the callers who choose: their standard
      # output is the terminal.
      - path: ^(cmd|lab|examples|internal/tools/overlay)/
        linters: [forbidigo]

formatters:
  enable:
    - gofmt

issues:
  # All of them, not the first few of a kind.
  max-issues-per-linter: 0
  max-same-issues: 0
